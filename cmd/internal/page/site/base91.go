//go:build !js

package main

import (
	"bytes"
	"io"
)

// base91 encodes each 13 bits as two of the characters from # to ~, which is denser than Ascii85.
// It skips <, so that the text cannot end its script element. A trailing single character tells the
// decoder in worker.js to drop the last byte, which is padding. This is not the standard basE91.
type base91 struct {
	bytes.Buffer
	to io.Writer
}

func newBase91(to io.Writer) io.WriteCloser { return &base91{to: to} }

// Close writes the encoding of all data.
func (e *base91) Close() error {
	const width = 13
	var text []byte
	put := func(n int) {
		for _, digit := range []int{n / 91, n % 91} {
			if '#'+digit >= '<' {
				digit++
			}
			text = append(text, byte('#'+digit))
		}
	}
	pending, bits := 0, 0
	for _, b := range e.Bytes() {
		pending |= int(b) << bits
		bits += 8
		if bits >= width {
			put(pending % (1 << width))
			pending >>= width
			bits -= width
		}
	}
	if bits > 0 {
		put(pending)
		if width-bits >= 8 {
			text = append(text, '#')
		}
	}
	_, err := e.to.Write(text)
	return err
}
