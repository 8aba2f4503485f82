package core

import (
	"fmt"
	"strings"
)

// typed lists the enumerations to which a protocol can add custom values; see Own.
type typed interface {
	MsgType | RecordType | TimerKind
	String() string
}

// A custom type encodes its name as a number in this alphabet. The space is digit 0, and occurs in
// no name.
const (
	ownDigits  = " -0123456789abcdefghijklmnopqrstuvwxyz"
	ownLongest = 12 // more digits do not fit into 64 bits
)

// Own returns a custom message, record or timer type with the given name:
//
//	var msgLogOnce = core.Own[core.MsgType]("Log-once")
//
// A name is a capital letter, which distinguishes it from the built-in types, followed by 1 to 11
// lowercase letters, digits or hyphens. The value encodes the name, so it needs no registration,
// and every program prints and parses it the same way. Own panics if the name is invalid.
func Own[T typed](name string) T {
	t := T(packOwn(name))
	if t == 0 {
		panic(fmt.Sprintf("core: invalid type name %q: want a capital letter, then 1 to %d lowercase "+
			"letters, digits or hyphens", name, ownLongest-1))
	}
	return t
}

// packOwn encodes a name, or returns 0 if the name is invalid.
func packOwn(name string) uint64 {
	if len(name) < 2 || len(name) > ownLongest || name[0] < 'A' || name[0] > 'Z' {
		return 0
	}
	n := uint64(0)
	for _, letter := range []byte(strings.ToLower(name[:1]) + name[1:]) {
		digit := strings.IndexByte(ownDigits, letter)
		if digit <= 0 {
			return 0
		}
		n = n*uint64(len(ownDigits)) + uint64(digit)
	}
	return n
}

// ownName returns the name of a custom type, or a name such as type99 if t encodes none.
func ownName[T typed](t T) string {
	name := ""
	for n := uint64(t); n > 0; n /= uint64(len(ownDigits)) {
		name = string(ownDigits[n%uint64(len(ownDigits))]) + name
	}
	name = strings.ToUpper(name[:1]) + name[1:]
	if packOwn(name) != uint64(t) {
		return fmt.Sprintf("type%d", uint64(t))
	}
	return name
}

// isOwn reports whether t is a type that Own returns.
func isOwn[T typed](t T) bool {
	const base = uint64(len(ownDigits))
	n, length := uint64(t), 1
	for ; n >= base; n, length = n/base, length+1 {
		if n%base == 0 {
			return false
		}
	}
	return length >= 2 && length <= ownLongest && ownDigits[n] >= 'a'
}

// parseType is the inverse of String, for the built-in types below n and for custom types.
func parseType[T typed](what, text string, n T) (T, error) {
	for t := T(1); t < n; t++ {
		if t.String() == text {
			return t, nil
		}
	}
	if t := T(packOwn(text)); t != 0 {
		return t, nil
	}
	return 0, nameError("unknown "+what, text)
}
