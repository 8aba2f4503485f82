package main

import (
	"fmt"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// keepBinaries returns runs of go test that write the test binaries of a module below dir. go test
// does not link a binary again if its build ID is current, and linking takes longer than the tests
// of most packages. The last of args is the package pattern.
//
// go test -o rejects packages whose paths end in the same element, so those get separate runs.
func keepBinaries(dir, module string, args []string) (runs [][]string, err error) {
	flags, pattern := args[:len(args)-1], args[len(args)-1]
	list := exec.Command("go", "list", "-e", "-find", pattern)
	list.Dir = module
	var stderr strings.Builder
	list.Stderr = &stderr
	packages, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("go list %s: %w\n%s", pattern, err, &stderr)
	}
	if dir, err = filepath.Abs(filepath.Join(dir, module)); err != nil {
		return nil, err
	}
	seen := map[string]int{}
	for pkg := range strings.FieldsSeq(string(packages)) {
		n := seen[path.Base(pkg)]
		seen[path.Base(pkg)]++
		if n == len(runs) {
			out := filepath.Join(dir, strconv.Itoa(n)) + string(filepath.Separator)
			runs = append(runs, slices.Concat([]string{"-o", out}, flags))
		}
		runs[n] = append(runs[n], pkg)
	}
	return runs, nil
}
