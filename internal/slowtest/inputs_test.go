package slowtest_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var (
	buildsProgram = regexp.MustCompile(`\bgo( .*)? (build|install|run|test)\b`)
	// The last two skip the test with -short, and only short tests are cached.
	declaresInput = regexp.MustCompile(`(?m)^\s*(slowtest\.ReadsTree|slowtest\.Mark|skipShort)\(`)
)

// undeclaredInputs returns the lines that have an input which the test cache cannot see, outside
// the functions that say so. The name of the file is relative to its module.
func undeclaredInputs(t *testing.T, name, source string) (lines []int) {
	t.Helper()
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, name, source, parser.SkipObjectResolution)
	require.NoError(t, err)
	for _, decl := range file.Decls {
		text := source[files.Position(decl.Pos()).Offset:files.Position(decl.End()).Offset]
		if declaresInput.MatchString(text) {
			continue
		}
		for node := range ast.Preorder(decl) {
			if isHiddenInput(path.Dir(name), node) {
				lines = append(lines, files.Position(node.Pos()).Line)
			}
		}
	}
	return slices.Compact(lines)
}

// isHiddenInput reports whether a node builds a program, or is a path from dir that leaves the
// module. It reads only literals, and so misses a command or a path that is computed.
func isHiddenInput(dir string, node ast.Node) bool {
	leavesModule := func(elements []string) bool {
		name := path.Join(elements...)
		return strings.HasPrefix(name+"/", "../") && !fs.ValidPath(path.Join(dir, name))
	}
	switch node := node.(type) {
	case *ast.BasicLit:
		return node.Value != `".."` && leavesModule(literals(node)) // two dots alone may be no path
	case *ast.CallExpr:
		switch types.ExprString(node.Fun) {
		case "filepath.Join", "filepath.Abs", "filepath.WalkDir", "os.DirFS", "os.ReadDir":
			return leavesModule(literals(node.Args...))
		case "exec.Command", "exec.CommandContext":
			return buildsProgram.MatchString(strings.Join(literals(node.Args...), " "))
		}
	}
	return false
}

// literals returns the text of each literal, and a placeholder for any other expression.
func literals(expressions ...ast.Expr) (texts []string) {
	for _, expression := range expressions {
		text := "_"
		if literal, ok := expression.(*ast.BasicLit); ok {
			text = strings.Trim(literal.Value, "\"`")
		}
		texts = append(texts, text)
	}
	return texts
}

// Otherwise make test would keep a pass after the page or the program has broken.
func TestOtherModulesDeclareInputsThatCacheCannotSee(t *testing.T) {
	makefile, err := os.ReadFile("../../Makefile")
	require.NoError(t, err)
	modules := regexp.MustCompile(`(?m)^MODULES := \. (.+)$`).FindSubmatch(makefile)
	require.NotNil(t, modules, "the Makefile has no line: MODULES := . OTHER...")
	for module := range strings.FieldsSeq(string(modules[1])) {
		tests := readTests(t, os.DirFS("../../"+module))
		require.NotEmpty(t, tests, module)
		for name, source := range tests {
			for _, line := range undeclaredInputs(t, name, source) {
				t.Errorf("%s/%s:%d builds a program or names a file outside its module: do that in a "+
					"function that calls slowtest.ReadsTree itself", module, name, line)
			}
		}
	}
}

// readTests returns the test files of a module by name, without those of nested modules.
func readTests(t *testing.T, module fs.FS) map[string]string {
	t.Helper()
	tests := map[string]string{}
	require.NoError(t, fs.WalkDir(module, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && name != ".":
			if _, err := fs.Stat(module, name+"/go.mod"); err == nil {
				return fs.SkipDir
			}
		case strings.HasSuffix(name, "_test.go"):
			source, err := fs.ReadFile(module, name)
			tests[name] = string(source)
			return err
		}
		return nil
	}))
	return tests
}

func TestUndeclaredInputs(t *testing.T) {
	const readsPage = `os.ReadFile("../../README.md")`
	for body, want := range map[string][]int{
		readsPage:                                   {3},
		"// slowtest.ReadsTree()\n" + readsPage:     {4},
		`exec.Command("go", "-C", dir, "run", ".")`: {3},
		`filepath.Join("..", "..", "docs")`:         {3},
		"os.ReadFile(`../../page.md`)":              {3},
		`exec.Command("go", "-C", dir(), "build")`:  {3},
		"slowtest.ReadsTree()\n" + readsPage:        nil,
		"slowtest.Mark(t, why)\n" + readsPage:       nil,
		`os.ReadFile("../schema.sql")`:              nil,
		`exec.Command("sh", "-c", "go build")`:      {3},
		"// " + readsPage:                           nil,
		`filepath.Join(dir, "..", "..")`:            nil,
		`os.ReadDir("..")`:                          nil,
		`exec.Command("go", "version")`:             nil,
	} {
		source := "package p\nfunc f() {\n" + body + "\n}\nfunc other() {\nslowtest.ReadsTree()\n}"
		assert.Equal(t, want, undeclaredInputs(t, "p/p_test.go", source), body)
	}
}

func TestParentOfModuleIsInputOnlyAsPath(t *testing.T) {
	const source = `package p
		var tree = os.DirFS("..")
		var bounds = strings.Split("1..2", "..")`
	require.Equal(t, []int{2}, undeclaredInputs(t, "p_test.go", source))
}
