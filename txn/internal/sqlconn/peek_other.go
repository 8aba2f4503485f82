//go:build !unix

package sqlconn

func peek(uintptr) (hasInput, ok bool) { return false, false }
