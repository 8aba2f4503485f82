package events

import (
	"bytes"
	"slices"
	"strings"
)

// A log may give its key any name. If it has no field "key", an unknown field may be the key. Then
// the verdict depends on it, because only operations on the same key can contradict each other.

// A rest is a field that is not known, and its value.
type rest struct {
	is    *FieldName
	value []byte
}

// couldBeKeys returns what could be the key of an operation that has none, or the rest of its key.
func (of *fields) couldBeKeys() []rest {
	var all []rest
	for _, x := range of.rest {
		if of.of[fieldKey] != nil && !x.is.maybeKey {
			continue
		}
		if _, ok := KeyName(x.value); ok && len(x.value) <= LongText {
			all = append(all, rest{x.is, bytes.Clone(x.value)})
		}
	}
	return all
}

// couldBeKey returns the value of a field that could be the key, or "".
func (r *record) couldBeKey(name *FieldName) string {
	at := slices.IndexFunc(r.rest, func(x rest) bool { return x.is == name })
	if at < 0 {
		return ""
	}
	key, _ := KeyName(r.rest[at].value)
	return key
}

// couldBeKeys returns the fields that may tell keys apart: each operation has one, and some have
// the same.
func (f *File) couldBeKeys() []*FieldName {
	var all []*FieldName
	for _, name := range f.Names {
		keys := map[string]bool{}
		for i := range f.other {
			keys[f.other[i].couldBeKey(name)] = true
		}
		if !keys[""] && len(keys) > 1 && len(keys) < len(f.other) {
			all = append(all, name)
		}
	}
	return all
}

// pathKey returns the key that the path or the URL of a request tells. It does not contain the
// server, because all servers have the same keys. If the path has more than the key, that is an
// error: two requests for one key would seem to have two.
func (p *parser) pathKey(of *fields, text string) (string, error) {
	path, query, asks := strings.Cut(text, "?")
	if _, behind, found := strings.Cut(path, "://"); found {
		_, path, _ = strings.Cut(behind, "/")
		path = "/" + path
	}
	path = strings.TrimSuffix(path, "/")
	for _, segment := range strings.Split(query, "&") {
		if strings.HasPrefix(segment, "key=") {
			return path + "?" + segment, nil
		}
	}
	does, segments := operationName(Unquoted(of.of[fieldF])), strings.Split(path, "/")
	if asks || slices.ContainsFunc(segments[:len(segments)-1], func(segment string) bool {
		return operationName(segment) == does
	}) {
		return "", p.errorf("field %q is %s, which tells more than the key: add a field %q",
			of.from[fieldPath].Text, Quoted(text), "key")
	}
	return path, nil
}
