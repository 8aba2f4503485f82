package derive

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unsafe"
)

// Describe calls do with the name and the text of each field of the struct *ptr. A value with a
// String method is printed by it, unless it is an embedded struct, whose fields are listed.
func Describe(ptr any, do func(name, text string)) { describe(reflect.ValueOf(ptr).Elem(), do) }

func describe(v reflect.Value, do func(name, text string)) {
	for i := range v.NumField() {
		f := v.Type().Field(i)
		exported := reflect.NewAt(f.Type, unsafe.Pointer(v.Field(i).UnsafeAddr())).Elem()
		if f.Anonymous && f.Type.Kind() == reflect.Struct {
			describe(exported, do)
		} else {
			do(f.Name, format(exported))
		}
	}
}

// format returns the text of an addressable value. Package fmt would not call the String methods of
// unexported fields, and would print nil and empty alike.
func format(v reflect.Value) string {
	if s, ok := v.Addr().Interface().(fmt.Stringer); ok {
		return fmt.Sprint(s)
	}
	var parts []string
	switch kind := v.Kind(); {
	case kind == reflect.String:
		return strconv.Quote(v.String())
	case (kind == reflect.Slice || kind == reflect.Map) && v.IsNil():
		return "nil"
	case kind == reflect.Slice || kind == reflect.Array:
		for i := range v.Len() {
			parts = append(parts, format(v.Index(i)))
		}
		return "[" + strings.Join(parts, " ") + "]"
	case kind == reflect.Map:
		eachEntry(v, func(key, elem reflect.Value) {
			parts = append(parts, format(key.Elem())+":"+format(elem.Elem()))
		})
		slices.Sort(parts)
	case kind == reflect.Struct:
		describe(v, func(name, text string) { parts = append(parts, name+":"+text) })
	default:
		return fmt.Sprint(v)
	}
	return "{" + strings.Join(parts, " ") + "}"
}
