package textfile

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

// Each version of the contents is kept, under exactly one name.
func TestWriteLosesNothing(t *testing.T) {
	t.Chdir(t.TempDir())
	write := func(text, want string) {
		name, err := Write("a.log", []byte(text))
		require.NoError(t, err)
		require.Equal(t, want, name)
	}
	write("1", "")
	write("1", "")
	write("2", "a-2.log")
	write("3", "a-3.log")
	write("1", "a-4.log")
	write("2", "a-2.log")
	for name, want := range map[string]string{
		"a.log": "2", "a-2.log": "1", "a-3.log": "2", "a-4.log": "3",
	} {
		text, err := os.ReadFile(name)
		require.NoError(t, err)
		require.Equal(t, want, string(text), name)
	}
	name, err := Write(os.DevNull, []byte("1"))
	require.NoError(t, err)
	require.Empty(t, name)
}

// Otherwise Go would compile its tests twice.
func TestAGoFileThatIsSetAsideIsNotCompiled(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("a_test.go", []byte("package a"), 0o600))
	name, err := Write("a_test.go", nil)
	require.NoError(t, err)
	require.Equal(t, "a_test.go-2", name)
}
