package output

import (
	"bytes"
	"io"
	"os"
	"regexp"
)

// verdictLine finds the verdict with which a line begins.
var verdictLine = regexp.MustCompile(`(?m)^(Holds|Violated|Unknown)\b`)

// colorWriter colours the verdicts in what is written: green, red and yellow.
type colorWriter struct{ out io.Writer }

// Colorize returns a writer that colours verdicts, if out is a terminal and its user has not refused
// colours (https://no-color.org).
func Colorize(out io.Writer) io.Writer {
	if !isTerminal(out) || os.Getenv("NO_COLOR") != "" {
		return out
	}
	return colorWriter{out}
}

// Write writes b with colours.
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
