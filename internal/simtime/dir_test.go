package simtime

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// busy is a directory whose process renames a file just before the file is read.
type busy struct {
	fs.FS
	path    string
	renames int
}

func (b *busy) Open(name string) (fs.File, error) {
	if name == "new" && b.renames > 0 {
		b.renames--
		if err := os.Rename(filepath.Join(b.path, "new"), filepath.Join(b.path, "log")); err != nil {
			return nil, err
		}
	}
	return b.FS.Open(name)
}

// The copy has the files as they were at one instant.
func TestCopyWhileTheProcessRenames(t *testing.T) {
	from, to := t.TempDir(), filepath.Join(t.TempDir(), "copy")
	for _, name := range []string{"log", "new"} {
		require.NoError(t, os.WriteFile(filepath.Join(from, name), []byte(name), 0o600))
	}
	require.NoError(t, copyDir(to, &busy{os.DirFS(from), from, 1}))
	text, err := os.ReadFile(filepath.Join(to, "log"))
	require.NoError(t, err)
	require.Equal(t, "new", string(text))
	require.NoFileExists(t, filepath.Join(to, "new"))
	require.Error(t, copyDir(to, os.DirFS(filepath.Join(from, "none"))), "it gives up")
}
