// Package callsite finds the application's code on the stack, for messages about misuse.
package callsite

import (
	"fmt"
	"reflect"
	"runtime"
	"strings"
	"sync/atomic"
)

// Of returns the file and line of a caller. As in runtime.Caller, 0 is the caller of Of. It skips
// gorm, which only forwards the application's calls.
func Of(skip int) string {
	var stack [8]uintptr
	frames := runtime.CallersFrames(stack[:runtime.Callers(skip+2, stack[:])])
	for {
		frame, more := frames.Next()
		if !more || !strings.HasPrefix(frame.Function, "gorm.io/") {
			return fmt.Sprintf("%s:%d", frame.File, frame.Line)
		}
	}
}

// IsInside reports whether a function is on this goroutine's stack. It must not be inlined.
//
// A deferred call during a panic or runtime.Goexit runs on top of the functions that have already
// ended, so those do not count (mutant panic-handler-is-nested).
func IsInside(function any) bool {
	entry := reflect.ValueOf(function).Pointer()
	var stack [64]uintptr
	for skip, n := 2, len(stack); n == len(stack); skip += n {
		n = runtime.Callers(skip, stack[:])
		for _, pc := range stack[:n] {
			switch f := runtime.FuncForPC(pc - 1); {
			case f == nil:
			case f.Entry() == entry:
				return true
			case f.Name() == "runtime.gopanic", f.Name() == "runtime.Goexit":
				return false
			}
		}
	}
	return false
}

// Goroutine returns a text that identifies the calling goroutine.
func Goroutine() string {
	header := make([]byte, 32) // "goroutine 7 [running]:"
	id, _, _ := strings.Cut(string(header[:runtime.Stack(header, false)]), " [")
	return id
}

// Record holds the place of the first call of a method. It is safe for concurrent use.
type Record struct{ site atomic.Pointer[string] }

// Note records and returns the caller of the method that calls Note.
func (r *Record) Note() string {
	site := Of(2)
	r.site.CompareAndSwap(nil, &site)
	return site
}

// Take returns the place and forgets it. It returns "" if there was no call.
func (r *Record) Take() string {
	if site := r.site.Swap(nil); site != nil {
		return *site
	}
	return ""
}
