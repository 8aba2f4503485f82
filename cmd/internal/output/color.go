package output

import (
	"bytes"
	"io"
	"os"
	"regexp"
)

// verdictLine matches a verdict at the start of a line.
var verdictLine = regexp.MustCompile(`(?m)^(Holds|Violated|Unknown)\b`)

// colorWriter colors verdicts green, red and yellow.
type colorWriter struct{ out io.Writer }

// Colorize returns a writer that colors verdicts, if out is a terminal and NO_COLOR is not set
// (https://no-color.org).
func Colorize(out io.Writer) io.Writer {
	if !isTerminal(out) || os.Getenv("NO_COLOR") != "" {
		return out
	}
	return colorWriter{out}
}

// Write writes b with colored verdicts.
func (p colorWriter) Write(b []byte) (int, error) {
	colored := verdictLine.ReplaceAllFunc(b, func(verdict []byte) []byte {
		color := map[byte]string{'H': "32", 'V': "31", 'U': "33"}[verdict[0]]
		return bytes.Join([][]byte{[]byte("\x1b[1;" + color + "m"), verdict, []byte("\x1b[0m")}, nil)
	})
	if _, err := p.out.Write(colored); err != nil {
		return 0, err
	}
	return len(b), nil
}
