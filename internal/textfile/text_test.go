package textfile

import (
	"encoding/binary"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestUTF32IsNamed(t *testing.T) {
	for _, text := range []string{"\ufeff{}", "{}"} {
		for _, order := range []binary.AppendByteOrder{binary.LittleEndian, binary.BigEndian} {
			var wide []byte
			for _, c := range text {
				wide = order.AppendUint32(wide, uint32(c))
			}
			_, err := Decoded(strings.NewReader(string(wide)))
			require.EqualError(t, err, "the file is UTF-32, which is not supported: save it as UTF-8")
		}
	}
	for _, text := range []string{"", "{}", "{}\x00\x00\x00\x00"} {
		in, err := Decoded(strings.NewReader(text))
		require.NoError(t, err)
		same, err := io.ReadAll(in)
		require.NoError(t, err)
		require.Equal(t, text, string(same))
	}
}
