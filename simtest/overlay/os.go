package main

import (
	"slices"
	"strings"
)

// crashPoint makes a function of package os start with a call, and return its error. The pattern is
// the whole signature, so that a patch that would not compile does not apply either.
func crashPoint(file, signature, call string) patch {
	results := "err"
	if strings.HasSuffix(signature, "(*File, error)") {
		results = "nil, err"
	}
	return after("os/"+file, "func "+signature+" {",
		"if err := "+call+"; err != nil { return "+results+" }")
}

const openFile = "OpenFile(name string, flag int, perm FileMode) (*File, error)"

// portablePatches also cover WriteFile, CreateTemp and MkdirAll, which call these functions.
var portablePatches = []patch{
	crashPoint("file_posix.go", "(f *File) checkValid(op string) error", "f.simCall(op)"),
	crashPoint("file.go", openFile, "simOpen(name, flag)"),
	crashPoint("file.go", "Mkdir(name string, perm FileMode) error", `simCall("mkdir", name)`),
	crashPoint("file.go", "Rename(oldpath, newpath string) error", `simCall("rename to", newpath)`),
	crashPoint("path.go", "RemoveAll(path string) error", `simCall("remove all of", path)`),

	crashPoint("root.go", "(r *Root) "+openFile, "simOpen(r.simPath(name), flag)"),
	rootPatch("Mkdir(name string, perm FileMode)", "mkdir", "name"),
	rootPatch("MkdirAll(name string, perm FileMode)", "mkdir", "name"),
	rootPatch("Remove(name string)", "remove", "name"),
	crashPoint("root.go", "(r *Root) RemoveAll(name string) error",
		"simCall(r.simRemoveAllOp(name), r.simPath(name))"),
	rootPatch("Rename(oldname, newname string)", "rename to", "newname"),
	rootPatch("Link(oldname, newname string)", "link", "newname"),
	rootPatch("Symlink(oldname, newname string)", "link", "newname"),
}

func rootPatch(method, op, parameter string) patch {
	return crashPoint("root.go", "(r *Root) "+method+" error",
		`simCall("`+op+`", r.simPath(`+parameter+`))`)
}

// systemPatches covers the functions that each operating system has in a file of its own.
func systemPatches(file string) []patch {
	return []patch{
		crashPoint(file, "Remove(name string) error", `simCall("remove", name)`),
		crashPoint(file, "Truncate(name string, size int64) error", `simCall("truncate", name)`),
		crashPoint(file, "Link(oldname, newname string) error", `simCall("link", newname)`),
		crashPoint(file, "Symlink(oldname, newname string) error", `simCall("link", newname)`),
	}
}

// patchOS returns the files that make crash points of the calls of package os. It applies all
// patches or none, because a plan counts these calls.
func patchOS(src string) (map[string]string, error) {
	files := map[string]string{}
	unix, windows := systemPatches("file_unix.go"), systemPatches("file_windows.go")
	for _, p := range slices.Concat(portablePatches, unix, windows) {
		if err := p.apply(src, files); err != nil {
			return nil, err
		}
	}
	return files, nil
}
