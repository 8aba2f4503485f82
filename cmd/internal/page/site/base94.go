//go:build !js

package main

import (
	"bytes"
	"io"
)

// base94 encodes each 13 or 14 bits as two printable ASCII characters, which is denser than
// Ascii85. It skips <, so that the text cannot end its script element. A trailing single character
// tells the decoder in worker.js to drop the last byte, which is padding.
type base94 struct {
	bytes.Buffer
	to io.Writer
}

func newBase94(to io.Writer) io.WriteCloser { return &base94{to: to} }

// Close writes the encoding of all data.
func (e *base94) Close() error {
	const base, low = 94, 1 << 13
	var text []byte
	pending, bits := 0, 0
	put := func() {
		width := 13
		if pending%low < base*base-low { // two digits have room for one more bit
			width++
		}
		n := pending % (1 << width)
		for _, digit := range []int{n / base, n % base} {
			if ' '+digit >= '<' {
				digit++
			}
			text = append(text, byte(' '+digit))
		}
		pending >>= width
		bits -= width
	}
	for _, b := range e.Bytes() {
		pending |= int(b) << bits
		bits += 8
		if bits >= 14 {
			put()
		}
	}
	if bits > 0 {
		put()
	}
	if bits <= -8 {
		text = append(text, '#')
	}
	_, err := e.to.Write(text)
	return err
}
