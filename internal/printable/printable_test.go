package printable

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEscapeChangesOnlyWhatIsInvisible(t *testing.T) {
	const plain = "é \"日本\" <b> \\x1b \ufffd\n\tnext"
	require.Equal(t, plain, Escape(plain))
	require.Equal(t, `\x1b[2J\r\x00\x7f\u009b\x9b\u202e\uffff`,
		Escape("\x1b[2J\r\x00\x7f\u009b\x9b\u202e\uffff"))
}
