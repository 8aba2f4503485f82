package explore

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/core"
	"paxoscommit/core/twophase"
)

func TestSpaceMayBeLargeButNotExpand(t *testing.T) {
	known := []core.Protocol{twophase.Protocol{}}
	large := &Space{Protocol: known[0]}
	for i := range uint64(4 * spareBytes / 16) {
		large.states = append(large.states, newFingerprint(binary.AppendUvarint(nil, i)))
	}
	var file bytes.Buffer
	require.NoError(t, large.Write(&file))
	read, err := ReadSpace("file", &file, known)
	require.NoError(t, err)
	require.Equal(t, large.States(), read.States())

	file.Reset()
	packed := gzip.NewWriter(&file)
	_, err = packed.Write(make([]byte, 4*spareBytes))
	require.NoError(t, err)
	require.NoError(t, packed.Close())
	_, err = ReadSpace("file", &file, known)
	require.ErrorIs(t, err, ErrSpace)
	require.ErrorContains(t, err, "expand to more than 2 times their size")
}
