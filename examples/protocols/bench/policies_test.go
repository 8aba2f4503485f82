package main

import (
	"cmp"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestEveryPolicyCompilesWithAnOlderCheckout(t *testing.T) {
	policies, _, err := readPolicies("../../..")
	if err != nil || len(policies) < 3 {
		t.Fatalf("want at least three policies, got %v: %v", policies, err)
	}
	use := "var _ = Assumptions{Forbids: " + strings.Join(policies, " | ") + "}\n"
	for n := range len(policies) + 1 {
		source := "package core\ntype Assumptions struct {\n}\n"
		if n > 0 {
			source = "package core\ntype Assumptions struct { Forbids Policies }\ntype Policies uint32\n" +
				"const (\n" + strings.Join(policies[:n], " Policies = 1 << iota\n") + " Policies = 1 << iota)\n"
		}
		positions := token.NewFileSet()
		file, err := parser.ParseFile(positions, "core.go", withPolicies(t, source)+use, 0)
		if err == nil {
			_, err = new(types.Config).Check("core", positions, []*ast.File{file}, nil)
		}
		if err != nil {
			t.Errorf("a checkout with the policies %v: %v", policies[:n], err)
		}
	}
}

// withPolicies returns what the benchmark compiles for a checkout with the given package core.
func withPolicies(t *testing.T, source string) string {
	t.Helper()
	b := bench{module: "..", checkout: t.TempDir(), dir: t.TempDir()}
	file, o := filepath.Join(b.checkout, "core", "core.go"), overlayFile{map[string]string{}}
	err := os.Mkdir(filepath.Dir(file), 0o700)
	if err == nil {
		err = os.WriteFile(file, []byte(source), 0o600)
	}
	if err == nil {
		err = b.addPolicies(&o)
	}
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(cmp.Or(o.Replace[file], file))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
