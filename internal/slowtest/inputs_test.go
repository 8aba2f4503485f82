package slowtest_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var (
	buildsProgram = regexp.MustCompile(`"go",[^)]*"(build|install|run|test)"`)
	parentPath    = regexp.MustCompile(`"(\.\.(?:/[^"]*)?)"`)
	declaresInput = regexp.MustCompile(`(?m)^\s*(slowtest\.(ReadsTree|Mark)|skipShort)\(`)
)

// undeclaredInputs returns the lines of the declarations that have an input which the test cache
// cannot see, and that neither say so nor skip with -short. The name of the file is relative to its
// module. It recognizes only literals, and so misses a path or a command that is computed.
func undeclaredInputs(t *testing.T, name, source string) (lines []int) {
	t.Helper()
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, name, source, parser.SkipObjectResolution)
	require.NoError(t, err)
	textOf := func(n ast.Node) string {
		return source[files.Position(n.Pos()).Offset:files.Position(n.End()).Offset]
	}
	for _, decl := range file.Decls {
		text := textOf(decl)
		isHidden := buildsProgram.MatchString(text)
		for _, match := range parentPath.FindAllStringSubmatch(text, -1) {
			isHidden = isHidden || !fs.ValidPath(path.Join(path.Dir(name), match[1]))
		}
		if isHidden && !declaresInput.MatchString(text) {
			lines = append(lines, files.Position(decl.Pos()).Line)
		}
	}
	return lines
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
					"function that calls slowtest.ReadsTree or slowtest.Mark", module, name, line)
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
	const readsPage = `os.ReadFile("../../docs/page.md")`
	for body, want := range map[string][]int{
		readsPage:                                   {2},
		"// slowtest.ReadsTree()\n" + readsPage:     {2},
		`exec.Command("go", "-C", dir, "run", ".")`: {2},
		"slowtest.ReadsTree()\n" + readsPage:        nil,
		"slowtest.Mark(t, why)\n" + readsPage:       nil,
		`os.ReadFile("../schema.sql")`:              nil,
		`os.ReadDir("..")`:                          nil,
		`exec.Command("go", "version")`:             nil,
	} {
		source := "package p\nfunc f() {\n" + body + "\n}\nfunc other() {\nslowtest.ReadsTree()\n}"
		assert.Equal(t, want, undeclaredInputs(t, "p/p_test.go", source), body)
	}
}
