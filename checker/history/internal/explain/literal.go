package explain

import (
	"errors"
	"fmt"
	"go/token"
	"math"
	"path"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// maxLiteralDepth bounds the nesting of a value, which may be cyclic.
const maxLiteralDepth = 100

// A literalPrinter prints values as Go expressions. The verb %#v cannot: it prints the addresses of
// pointers, and loses the type of a number in an interface.
type literalPrinter struct {
	pkg     string            // The package in which the expressions must compile.
	imports map[string]string // By package name: its path.
	err     error             // Why the first value could not be printed.
}

func (p *literalPrinter) fail(err error) string {
	if p.err == nil {
		p.err = err
	}
	return ""
}

// typed returns an expression that has the type of v, even when it is assigned to an interface.
func (p *literalPrinter) typed(v reflect.Value, depth int) string {
	if !v.IsValid() {
		return "nil"
	}
	text, t := p.value(v, depth), v.Type()
	switch {
	case text == "nil", v.Kind() == reflect.Pointer && t.Name() != "":
		return fmt.Sprintf("(%s)(%s)", p.typeName(t), text)
	case t == reflect.TypeFor[int](), t == reflect.TypeFor[string](), t == reflect.TypeFor[bool]():
		return text
	case v.CanInt(), v.CanUint(), v.CanFloat(), v.Kind() == reflect.String, v.Kind() == reflect.Bool:
		return fmt.Sprintf("%s(%s)", p.typeName(t), text)
	default:
		return text
	}
}

// value returns an expression that is assignable to the type of v.
func (p *literalPrinter) value(v reflect.Value, depth int) string {
	if p.err != nil || depth > maxLiteralDepth {
		return p.fail(errors.New("a value is cyclic, or nested too deeply"))
	}
	switch kind := v.Kind(); {
	case kind == reflect.Bool:
		return strconv.FormatBool(v.Bool())
	case kind == reflect.String:
		return strconv.Quote(v.String())
	case v.CanInt():
		return strconv.FormatInt(v.Int(), 10)
	case v.CanUint():
		return strconv.FormatUint(v.Uint(), 10)
	case v.CanFloat() && !math.IsNaN(v.Float()) && !math.IsInf(v.Float(), 0):
		return strconv.FormatFloat(v.Float(), 'g', -1, v.Type().Bits())
	case v.CanFloat():
		return p.fail(fmt.Errorf("%v has no literal", v.Float()))
	case kind == reflect.Interface:
		return p.typed(v.Elem(), depth+1)
	case (kind == reflect.Pointer || kind == reflect.Slice || kind == reflect.Map) && v.IsNil():
		return "nil"
	case kind == reflect.Pointer && v.Elem().Kind() == reflect.Struct:
		return "&" + p.value(v.Elem(), depth+1)
	case kind == reflect.Pointer:
		return fmt.Sprintf("&[]%s{%s}[0]", p.typeName(v.Type().Elem()), p.value(v.Elem(), depth+1))
	case kind == reflect.Struct:
		return p.composite(v, p.fields(v, depth+1))
	case kind == reflect.Slice, kind == reflect.Array, kind == reflect.Map:
		return p.composite(v, p.elements(v, depth+1))
	default:
		return p.fail(fmt.Errorf("a value of type %v has no literal", v.Type()))
	}
}

func (p *literalPrinter) composite(v reflect.Value, items []string) string {
	return p.typeName(v.Type()) + "{" + strings.Join(items, ", ") + "}"
}

// fields returns the fields of a struct that are not zero.
func (p *literalPrinter) fields(v reflect.Value, depth int) (items []string) {
	for i := range v.NumField() {
		switch f := v.Type().Field(i); {
		case v.Field(i).IsZero():
		case !f.IsExported() && (f.PkgPath != v.Type().PkgPath() || !p.isLocal(v.Type())):
			p.fail(fmt.Errorf("field %s of %v is not visible in package %s", f.Name, v.Type(), p.pkg))
		default:
			items = append(items, f.Name+": "+p.value(v.Field(i), depth))
		}
	}
	return items
}

// elements returns the elements of a slice, an array or a map.
func (p *literalPrinter) elements(v reflect.Value, depth int) (items []string) {
	if v.Kind() != reflect.Map {
		for i := range v.Len() {
			items = append(items, p.value(v.Index(i), depth))
		}
		return items
	}
	for entry := v.MapRange(); entry.Next(); {
		items = append(items, p.value(entry.Key(), depth)+": "+p.value(entry.Value(), depth))
	}
	slices.Sort(items)
	return items
}

// isLocal reports whether a named type belongs to the printer's package. If pkg was only the
// directory of that package, it becomes its name.
func (p *literalPrinter) isLocal(t reflect.Type) bool {
	name, _, _ := strings.Cut(t.String(), ".")
	if path.Base(t.PkgPath()) == p.pkg {
		p.pkg = name
	}
	return name == p.pkg
}

func (p *literalPrinter) typeName(t reflect.Type) string {
	switch kind := t.Kind(); {
	case t.Name() != "" && !strings.Contains(t.Name(), "."):
		return p.qualified(t)
	case t.Name() != "": // Reflection spells its type arguments with their import paths.
	case t == reflect.TypeFor[any]():
		return "any"
	case t == reflect.TypeFor[struct{}]():
		return "struct{}"
	case kind == reflect.Pointer:
		return "*" + p.typeName(t.Elem())
	case kind == reflect.Slice:
		return "[]" + p.typeName(t.Elem())
	case kind == reflect.Array:
		return fmt.Sprintf("[%d]%s", t.Len(), p.typeName(t.Elem()))
	case kind == reflect.Map:
		return fmt.Sprintf("map[%s]%s", p.typeName(t.Key()), p.typeName(t.Elem()))
	}
	return p.fail(fmt.Errorf("type %v has no plain name", t))
}

// qualified returns the name of a named type, and imports its package.
func (p *literalPrinter) qualified(t reflect.Type) string {
	if t.PkgPath() == "" || p.isLocal(t) {
		return t.Name()
	}
	name, _, _ := strings.Cut(t.String(), ".")
	if !token.IsExported(t.Name()) || name == "main" || strings.HasSuffix(name, "_test") {
		return p.fail(fmt.Errorf("type %v is not visible in package %s", t, p.pkg))
	}
	for p.imports[name] != "" && p.imports[name] != t.PkgPath() {
		name += "_"
	}
	p.imports[name] = t.PkgPath()
	return name + "." + t.Name()
}
