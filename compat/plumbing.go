package compat

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// plumbingMark in a doc comment keeps a name, and the members of a type, out of later snapshots.
// It does not extend to what another type promotes by embedding, or to an interface's method set.
const plumbingMark = "Not for users"

// declared matches an API line: its package, its name, and its field or method if it has one.
// For a constant, the last group is its type.
var declared = regexp.MustCompile(
	`^pkg (\S+), (?:const |var |func |type |method \(\*?|JSON key of )` +
		`(\w+)(?:(?: struct, | interface, |\) |\.)(\w+)| (\w+)$)?`)

// WithoutPlumbing returns the lines of a module's API, except those of names that are marked "Not
// for users". root is the repository root.
func WithoutPlumbing(root string, m *Module, lines []string) ([]string, error) {
	marked := map[string][]string{} // by package
	for _, p := range m.Packages {
		dir := path.Join(m.Dir, p.Path)
		names, err := filepath.Glob(filepath.Join(root, dir, "*.go"))
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ParseComments)
			if err != nil {
				return nil, err
			}
			marked[dir] = append(marked[dir], markedNames(file)...)
		}
	}
	return slices.DeleteFunc(slices.Clone(lines), func(line string) bool {
		match := declared.FindStringSubmatch(line)
		return match != nil && slices.ContainsFunc(marked[match[1]], func(name string) bool {
			return name == match[2] || name == match[2]+"."+match[3] || name == match[4]
		})
	}), nil
}

// markedNames returns the names in a file that have plumbingMark, as "Name" or "Type.Member".
func markedNames(file *ast.File) (marked []string) {
	add := func(doc, prefix string, names ...*ast.Ident) {
		if strings.Contains(strings.Join(strings.Fields(doc), " "), plumbingMark) {
			for _, name := range names {
				marked = append(marked, prefix+name.Name)
			}
		}
	}
	var groupDoc, owner string // of the enclosing declaration and type
	ast.Inspect(file, func(node ast.Node) bool {
		switch n := node.(type) {
		case *ast.GenDecl:
			groupDoc = n.Doc.Text()
			return true
		case *ast.TypeSpec:
			add(groupDoc+n.Doc.Text()+n.Comment.Text(), "", n.Name)
			owner = n.Name.Name + "."
			return true
		case *ast.Field:
			names := n.Names
			if names == nil { // embedded
				names = []*ast.Ident{ast.NewIdent(typeName(n.Type))}
			}
			add(n.Doc.Text()+n.Comment.Text(), owner, names...)
		case *ast.ValueSpec:
			add(groupDoc+n.Doc.Text()+n.Comment.Text(), "", n.Names...)
		case *ast.FuncDecl:
			add(n.Doc.Text(), receiverPrefix(n), n.Name)
		default:
			return true
		}
		return false
	})
	return marked
}

// receiverPrefix returns "Type." for a method, and "" for a function.
func receiverPrefix(f *ast.FuncDecl) string {
	if f.Recv == nil {
		return ""
	}
	return typeName(f.Recv.List[0].Type) + "."
}

// typeName returns the T of *p.T[A].
func typeName(t ast.Expr) string {
	name, _, _ := strings.Cut(types.ExprString(t), "[")
	return name[strings.LastIndexAny(name, "*.")+1:]
}
