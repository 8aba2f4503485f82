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

// IsInside reports whether a function is running in this goroutine. That function must defer
// MarkUnwound, and must not be inlined.
//
// A deferred call during a panic or runtime.Goexit runs on top of all frames, even those that have
// been unwound. A call that has left its mark has ended (mutant panic-handler-is-nested). Any other
// may still recover and go on (mutant recovered-panic-hides-nesting).
func IsInside(function any) bool {
	entry, mark := reflect.ValueOf(function).Pointer(), reflect.ValueOf(MarkUnwound).Pointer()
	var stack [64]uintptr
	unwound := 0
	for skip, n := 2, len(stack); n == len(stack); skip += n {
		n = runtime.Callers(skip, stack[:])
		for _, pc := range stack[:n] {
			switch f := runtime.FuncForPC(pc - 1); {
			case f == nil:
			case f.Entry() == mark:
				unwound++
			case f.Entry() == entry && unwound == 0:
				return true
			case f.Entry() == entry:
				unwound--
			}
		}
	}
	return false
}

// MarkUnwound repeats the panic or the runtime.Goexit that ends the function that has deferred it.
// So its own frame stays on the stack, above the original ones, for as long as they do.
//
//go:noinline
func MarkUnwound(hasReturned *bool) {
	if *hasReturned {
		return
	}
	if pc, _, _, _ := runtime.Caller(1); runtime.FuncForPC(pc).Name() == "runtime.Goexit" {
		runtime.Goexit()
	}
	panic(recover())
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
