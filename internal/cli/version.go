package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"runtime/debug"
	"strings"
)

// ProgramName returns the base name of the executable, without the .exe suffix.
func ProgramName() string {
	return strings.TrimSuffix(filepath.Base(os.Args[0]), ".exe")
}

// Version returns the version of this module in the program, the commit, and the Go version.
func Version() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return "unknown"
	}
	own := strings.TrimSuffix(reflect.TypeFor[Group]().PkgPath(), "/internal/cli")
	text := own + " " + info.Main.Version
	for _, dep := range info.Deps {
		// This module is a dependency of another module's program. The txn module is released in
		// lockstep with this one.
		if dep.Path == own && info.Main.Path != own+"/txn" {
			text = fmt.Sprintf("%s %s in %s %s", own, versionOf(dep), info.Main.Path, info.Main.Version)
		}
	}
	for _, s := range info.Settings {
		if s.Key == "vcs.revision" {
			text += ", commit " + s.Value
		}
	}
	return text + ", " + info.GoVersion
}

// versionOf returns the version of a dependency that is actually linked. If go.mod replaces it, the
// required version is only a placeholder.
func versionOf(dep *debug.Module) string {
	switch r := dep.Replace; {
	case r == nil:
		return dep.Version
	case r.Version == "" || r.Version == "(devel)": // a directory
		return "from " + r.Path
	default:
		return r.Version
	}
}
