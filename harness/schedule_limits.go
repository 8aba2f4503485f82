package harness

import (
	"bytes"
	"errors"
	"fmt"
	"io"
)

// The limits of a schedule. The fuzzer's longest run, with the most roles and transactions, has
// about ten million steps.
const (
	maxScheduleLines = 12_000_000 // that are not empty
	maxScheduleBytes = 512 << 20
)

// readWithin returns all of r and its number of lines, or an error if it exceeds a limit. An action
// needs many times the memory of its text, so this precedes parsing (mutant schedule-has-no-limit).
func readWithin(name string, r io.Reader, maxLines, maxBytes int) (io.Reader, int, error) {
	var parts []io.Reader // one growing buffer would need twice the memory
	at, lines, size, last := 1, 0, 0, byte('\n')
	for {
		length := int64(min(max(size, 1<<12), 1<<20))
		part := bytes.NewBuffer(make([]byte, 0, length+bytes.MinRead))
		_, err := io.CopyN(part, r, length)
		for _, c := range part.Bytes() {
			if c != '\n' && last == '\n' {
				lines++
			}
			if size++; lines > maxLines || size > maxBytes {
				return nil, 0, fmt.Errorf("%s:%d: a schedule has at most %d lines and %d MiB: check that "+
					"this is the right file, or cut it short before an end line", name, at, maxLines,
					maxBytes>>20)
			}
			if c == '\n' {
				at++
			}
			last = c
		}
		parts = append(parts, part)
		switch {
		case errors.Is(err, io.EOF):
			return io.MultiReader(parts...), lines, nil
		case err != nil:
			return nil, 0, fmt.Errorf("%s: %w", name, err)
		}
	}
}
