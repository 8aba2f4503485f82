package goliteral

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
)

// isDeclaredInFunction reports whether a named type is declared only inside a function, so that no
// other file can name it. Reflection does not know the scope of a type. This therefore reads the
// formatted source in the working directory, where go test runs, and reports false for a type of
// any other package. It avoids go/parser, because all linked code slows go test -fuzz down.
func isDeclaredInFunction(t reflect.Type) (isInner bool) {
	pkg, _, _ := strings.Cut(t.String(), ".")
	name, _, _ := strings.Cut(t.Name(), "[")
	clause := regexp.MustCompile(`(?m)^package ` + pkg + `\s`)
	outer := regexp.MustCompile(`(?m)^type (\(\n(\t.*\n|\n)*\t)?` + name + `[ \[]`)
	inner := regexp.MustCompile(`(?m)^[ \t]+type (\(\n(\t\t.*\n|\n)*\t\t+)?` + name + `[ \[]`)
	files, _ := filepath.Glob("*.go") // fails only for a malformed pattern
	for _, file := range files {
		source, _ := os.ReadFile(file) // an unreadable file declares nothing
		switch {
		// outer and inner match only a file that has one of these strings, and Contains is far faster.
		case !bytes.Contains(source, []byte("type "+name)) && !bytes.Contains(source, []byte("type (")):
		case !clause.Match(source): // a file of another package
		case outer.Match(source):
			return false
		case inner.Match(source):
			isInner = true
		}
	}
	return isInner
}

// checkScope fails if a named type is declared inside a function.
func (p *Printer) checkScope(t reflect.Type) {
	if t.PkgPath() == "" || slices.Contains(p.checked, t) {
		return
	}
	p.checked = append(p.checked, t)
	if isDeclaredInFunction(t) {
		p.fail(fmt.Errorf("type %v is declared inside a function, and not at package level", t))
	}
}
