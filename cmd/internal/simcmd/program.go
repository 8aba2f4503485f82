package simcmd

import (
	"path/filepath"
	"regexp"
	"runtime"
	"runtime/debug"

	"paxoscommit/internal/printable"
)

// builtByGoRun matches the path of an executable of go run or go tool. They either delete it, or
// cache it, so that it misses the next edit.
var builtByGoRun = regexp.MustCompile(`/go-build(\d+/b\d+/exe|/[[:xdigit:]]{2}/[[:xdigit:]]+-d)/`)

// commandOf returns the command that starts a program again, given its executable and the argument
// of go run that builds it, which may be "".
func commandOf(executable, source string) string {
	if source != "" && builtByGoRun.MatchString(filepath.ToSlash(executable)) {
		return "go run " + printable.ShellQuote(source)
	}
	return printable.ShellQuote(executable)
}

// mainPackage returns the import path of this program, or the file of its function main if the go
// command was given files. Only the main goroutine can find that file; any other gets "".
func mainPackage() string {
	if info, ok := debug.ReadBuildInfo(); ok && info.Path != "command-line-arguments" {
		return info.Path
	}
	for depth := 0; ; depth++ {
		pc, file, _, ok := runtime.Caller(depth)
		if !ok || runtime.FuncForPC(pc).Name() == "main.main" {
			return file
		}
	}
}
