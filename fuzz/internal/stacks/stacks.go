// Package stacks tells where goroutines are, and how much memory was allocated there.
package stacks

import (
	"path/filepath"
	"runtime"
	"slices"
	"strings"
)

// A Frame is a call in progress.
type Frame struct {
	Function string // with its import path
	Place    string // file:line
}

// A Stack has the innermost call first, and no calls in package runtime.
type Stack []Frame

// String returns an indented line for each call.
func (s Stack) String() (text string) {
	for _, f := range s {
		text += "  " + f.Place + "  " + filepath.Base(f.Function) + "\n"
	}
	return text
}

// GoroutineID identifies the calling goroutine.
func GoroutineID() string {
	header := make([]byte, 64)
	return parse(string(header[:runtime.Stack(header, false)])).id
}

// Descendants returns the stacks of a goroutine, of those that it has started, and so on. It misses
// those whose parent has exited.
func Descendants(root string) (stacks []Stack) {
	text := make([]byte, 1<<16)
	n := runtime.Stack(text, true)
	for n == len(text) {
		text = make([]byte, 4*n)
		n = runtime.Stack(text, true)
	}
	var all []goroutine
	parents := map[string]string{}
	for traceback := range strings.SplitSeq(string(text[:n]), "\n\n") {
		g := parse(traceback)
		all = append(all, g)
		parents[g.id] = g.parent
	}
	for _, g := range all {
		ancestor := g.id
		for ancestor != root && ancestor != "" {
			ancestor = parents[ancestor]
		}
		if ancestor == root {
			stacks = append(stacks, g.stack)
		}
	}
	return stacks
}

type goroutine struct {
	id, parent string
	stack      Stack
}

// parse reads the traceback of one goroutine:
//
//	goroutine 7 [running]:
//	shop.(*machine).Step(0xc000012345)
//		/src/shop/machine.go:12 +0x1d
//	created by shop.start in goroutine 1
//		/src/shop/start.go:30 +0x25
func parse(traceback string) (g goroutine) {
	lines := strings.Split(traceback, "\n")
	g.id, _, _ = strings.Cut(strings.TrimPrefix(lines[0], "goroutine "), " ")
	for i, line := range lines[:len(lines)-1] {
		if strings.HasPrefix(line, "created by ") {
			_, g.parent, _ = strings.Cut(line, " in goroutine ")
			break
		}
		arguments := strings.LastIndexByte(line, '(')
		if arguments > 0 && strings.HasPrefix(lines[i+1], "\t") && !isRuntime(line) {
			place, _, _ := strings.Cut(filepath.Base(lines[i+1]), " +0x")
			g.stack = append(g.stack, Frame{line[:arguments], place})
		}
	}
	return g
}

func isRuntime(function string) bool {
	return strings.HasPrefix(function, "runtime.") || strings.HasPrefix(function, "internal/")
}

// LiveBytes estimates the reachable memory that was allocated in the functions of s, or in those
// that its innermost one calls. It collects garbage first.
//
// The heap profile names no goroutine, so this includes what others have allocated under the same
// chain of calls.
func LiveBytes(s Stack) (bytes uint64) {
	var functions []string
	for _, f := range s {
		functions = append(functions, f.Function)
	}
	for len(functions) > 1 && isWaiting(functions[0]) {
		functions = functions[1:]
	}
	runtime.GC() // the profile is as old as the last collection
	var records []runtime.MemProfileRecord
	n, ok := runtime.MemProfile(nil, false)
	for !ok {
		records = make([]runtime.MemProfileRecord, 2*n)
		n, ok = runtime.MemProfile(records, false)
	}
	for _, r := range records[:n] {
		if isAllocatedAt(&r, functions) {
			// A sampled object that is smaller than the sampling interval stands for that interval.
			bytes += uint64(max(r.InUseBytes(), r.InUseObjects()*int64(runtime.MemProfileRate)))
		}
	}
	return bytes
}

func isWaiting(function string) bool {
	return strings.HasPrefix(function, "time.") || strings.HasPrefix(function, "sync.")
}

// isAllocatedAt reports whether one of the two chains of calls continues the other.
func isAllocatedAt(r *runtime.MemProfileRecord, functions []string) bool {
	var site []string
	for frames, more := runtime.CallersFrames(r.Stack()), true; more; {
		var f runtime.Frame
		if f, more = frames.Next(); !isRuntime(f.Function) {
			site = append(site, f.Function)
		}
	}
	return continues(site, functions) || continues(functions, site)
}

// continues reports whether inner is outer with any further calls. It compares only the calls that
// both have, because either may lack its outermost ones.
func continues(inner, outer []string) bool {
	for i := range inner {
		n := min(len(inner)-i, len(outer))
		if n > 0 && slices.Equal(inner[i:i+n], outer[:n]) {
			return true
		}
	}
	return false
}
