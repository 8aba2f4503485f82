package compat

import (
	"os"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

const withPlumbing = `package p

const (
	// Not for users.
	Budget = 1
	Limit  = 2
)

// Not for users.
var Cache int

// Judge has its mark on two lines. Not for
// users.
type Judge struct{ Runs int }

func (*Judge) Merge() {}

type Phase int // Not for users.

const First Phase = 1

type Options[T any] struct {
	Phase // Not for users.
	Runs int
	// Not for users.
	Hook int ` + "`json:\"hook\"`" + `
}

// Not for users.
func (*Options[T]) Drawn() {}
func (Options[T]) Check()  {}

// Not for users.
func Check() {}
func Drawn() {}
`

func TestSnapshotSkipsMarkedNamesAndTheirMembers(t *testing.T) {
	root, m := t.TempDir(), &Module{Dir: ".", Packages: []Package{{Path: "p"}}}
	require.NoError(t, os.CopyFS(root, fstest.MapFS{
		"go.mod": {Data: []byte("module m\ngo 1.25\n")}, "p/p.go": {Data: []byte(withPlumbing)},
	}))
	lines, _, err := API(root, m)
	require.NoError(t, err)
	require.Contains(t, lines, "pkg p, func Check()", "a mark cannot withdraw an earlier promise")
	lines, err = WithoutPlumbing(root, m, lines)
	require.NoError(t, err)
	require.ElementsMatch(t, []string{
		"pkg p, const Limit untyped int",
		"pkg p, func Drawn()",
		"pkg p, type Options struct",
		"pkg p, type Options struct, Runs int",
		"pkg p, method (Options) Check()",
	}, lines)
}
