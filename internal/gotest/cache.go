package main

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

// Go's test cache sees a test's binary, the files of its module that it opens, and the environment
// variables that it reads. It does not see what a child process reads, nor which programs are
// installed. A test that looks for a program reads PATH, so checksums of those inputs go there.

// checksums identify the inputs that Go's test cache cannot see.
type checksums struct{ tree, programs string }

// environment returns the variables for the tests of a module.
//
// In the root module, a package that runs a program depends on the whole tree, because that program
// is usually go or a shell. The other modules run database servers, and are too costly to repeat
// after every edit. Their few tests with such inputs call slowtest.ReadsTree.
func (c checksums) environment(module string) []string {
	marker := filepath.Join(os.DevNull, c.programs) // no such directory can exist
	if module == "." {
		marker += c.tree
	}
	path := os.Getenv("PATH") + string(os.PathListSeparator) + marker
	return []string{"PATH=" + path, "TREE_CHECKSUM=" + c.tree}
}

// sumTree hashes the files below the working directory, without build output and Git's own.
func sumTree() (string, error) {
	h := sha256.New()
	err := filepath.WalkDir(".", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && (path == "bin" || path == ".git"):
			return fs.SkipDir
		case !entry.Type().IsRegular():
			return nil
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		text, err := os.ReadFile(path)
		fmt.Fprintf(h, "%q %v %x\n", path, info.Mode(), sha256.Sum256(text))
		return err
	})
	return fmt.Sprintf("%.8x", h.Sum(nil)), err
}

// sumPrograms hashes the names, sizes and times of the installed programs, so that an upgrade
// counts too. Debian and Homebrew keep servers out of PATH.
func sumPrograms() string {
	h := sha256.New()
	servers := []string{
		"/usr/sbin", "/usr/lib/postgresql/*/bin",
		"/opt/homebrew/opt/postgresql@*/bin", "/usr/local/opt/postgresql@*/bin",
	}
	for _, dir := range slices.Concat(filepath.SplitList(os.Getenv("PATH")), servers) {
		programs, _ := filepath.Glob(filepath.Join(dir, "*")) // fails only for a malformed pattern
		for _, program := range programs {
			if info, err := os.Stat(program); err == nil && info.Mode().IsRegular() {
				fmt.Fprintln(h, program, info.Mode(), info.Size(), info.ModTime().UnixNano())
			}
		}
	}
	return fmt.Sprintf("%.8x", h.Sum(nil))
}
