package output

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestProgressOverwritesOnlyOnATerminal(t *testing.T) {
	line := strings.Repeat("x", 100)
	var b bytes.Buffer
	s := NewProgress(&b)
	s.next = time.Now().Add(time.Hour)
	s.Printf("%s", line)
	require.Empty(t, b.String())
	s.next = time.Time{}
	s.Printf("%s", line)
	s.Clear()
	require.Equal(t, line+"\n", b.String())
	b.Reset()
	overwrite(&b, line)
	require.Equal(t, "\r\x1b[K"+line[:79], b.String())
}
