package printable

import (
	"path/filepath"
	"strings"
)

// ShellQuote quotes a file name if a shell would not read it as one word.
func ShellQuote(name string) string {
	name = filepath.ToSlash(name) // PowerShell does not run a quoted name
	if !strings.ContainsAny(name, " \t\n\"'`$&|;<>()*?[]{}#~!\\") {
		return name
	}
	return "'" + strings.ReplaceAll(name, "'", `'\''`) + "'"
}
