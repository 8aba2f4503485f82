package historycmd

import (
	"go/parser"
	"go/token"
	"path/filepath"
	"strings"
	"unicode"
)

// packageOf returns the package of the other Go files in a file's directory, or main.
func packageOf(file string) string {
	others, _ := filepath.Glob(filepath.Join(filepath.Dir(file), "*.go"))
	for _, other := range others {
		if filepath.Base(other) == filepath.Base(file) {
			continue
		}
		parsed, err := parser.ParseFile(token.NewFileSet(), other, nil, parser.PackageClauseOnly)
		if err == nil {
			return parsed.Name.Name
		}
	}
	return "main"
}

// testName derives a test name from a file name: TestHistoryStaleRead from stale_read_test.go.
// Several generated tests can therefore share a package.
func testName(file string) string {
	file = strings.TrimSuffix(filepath.Base(file), "_test.go")
	words := strings.FieldsFunc(file, func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r)
	})
	name := "TestHistory"
	for _, w := range words {
		letters := []rune(w)
		name += string(unicode.ToUpper(letters[0])) + string(letters[1:])
	}
	return name
}
