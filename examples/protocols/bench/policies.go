package main

import (
	"fmt"
	"go/ast"
	"go/doc"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// addPolicies lets the examples compile with a checkout that lacks some constants of core.Policies,
// or the field core.Assumptions.Forbids too. Its fuzzer ignores what is added.
func (b *bench) addPolicies(o *overlayFile) error {
	if b.isOwnCheckout() {
		return nil
	}
	wanted, _, err := readPolicies(b.ownCheckout())
	if err != nil {
		return err
	}
	present, file, err := readPolicies(b.checkout)
	if err != nil || slices.Equal(present, wanted) {
		return err
	}
	source, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	text := string(source)
	if len(present) == 0 {
		const opening = "type Assumptions struct {"
		text = strings.Replace(text, opening, opening+"Forbids int", 1)
	}
	for _, name := range wanted {
		if !slices.Contains(present, name) {
			text += fmt.Sprintf("const %s = 0\n", name)
		}
	}
	o.Replace[file] = filepath.Join(b.dir, "policies.go")
	return os.WriteFile(o.Replace[file], []byte(text), 0o600)
}

// readPolicies returns a checkout's constants of core.Policies, and the file that declares
// core.Assumptions.
func readPolicies(checkout string) (names []string, file string, err error) {
	paths, err := filepath.Glob(filepath.Join(checkout, "core", "*.go"))
	if err != nil {
		return nil, "", err
	}
	positions, files := token.NewFileSet(), make([]*ast.File, len(paths))
	for i, path := range paths {
		if files[i], err = parser.ParseFile(positions, path, nil, 0); err != nil {
			return nil, "", err
		}
	}
	core, err := doc.NewFromFiles(positions, files, "core")
	if err != nil {
		return nil, "", err
	}
	for _, t := range core.Types {
		switch t.Name {
		case "Assumptions":
			file = positions.File(t.Decl.Pos()).Name()
		case "Policies":
			for _, group := range t.Consts {
				names = append(names, group.Names...)
			}
		}
	}
	if file == "" {
		return nil, "", fmt.Errorf("%s has no core.Assumptions: name a newer checkout", checkout)
	}
	return names, file, nil
}
