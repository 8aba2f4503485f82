package body

import (
	"crypto/sha256"
	"fmt"
)

const (
	// maxDepth limits the nesting of a body. The type of a body cannot be recursive, so only an edited
	// text comes near it.
	maxDepth = 100
	// maxPath is the length up to which the Field of a Leaf is spelled out.
	maxPath = 512
)

// CheckLimits returns an error if a body that was read from a file is too long or too deep.
func CheckLimits(text string) error {
	const remedy = "copy it from a saved schedule"
	if len(text) > MaxBytes {
		return fmt.Errorf("the body takes %d bytes, and the limit is %d: %s", len(text), MaxBytes, remedy)
	}
	depth := 0
	for _, c := range []byte(text) {
		switch c {
		case '{', '[':
			depth++
		case '}', ']':
			depth = max(depth-1, 0)
		}
		if depth > maxDepth {
			return fmt.Errorf("the body is nested more than %d deep: %s", maxDepth, remedy)
		}
	}
	return nil
}

// extend appends a step to a path. It replaces a long path with its hash, because each leaf has its
// own copy, and a long name above many leaves would otherwise take quadratic memory.
func extend(path, step string) string {
	if len(path)+len(step) > maxPath {
		return fmt.Sprintf("%x", sha256.Sum256([]byte(path+step)))
	}
	return path + step
}
