package compat

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/checker"
	"paxoscommit/checker/mc"
	"paxoscommit/core"
	"paxoscommit/fuzz"
	"paxoscommit/harness/explore"
	"paxoscommit/internal/observed/observedtest"
)

// promising shows a promise in a custom record. No built-in protocol does, so only a protocol like
// this one gets a state space of format 6.
var promising = observedtest.Store{LogsVotes: true, LogsMBal: true}

// A run leaves a stored space if a key of the monitor or of package protocol has changed.
func TestRunsStayInStateSpacesWithCustomPromises(t *testing.T) {
	if *store != "" {
		storeCustomSpace(t, filepath.Join("testdata/customspaces", *store, "promise"))
	}
	stored(t, "customspaces", func(t *testing.T, file string) {
		data, err := os.ReadFile(filepath.Join("testdata", file))
		require.NoError(t, err)
		space, err := explore.ReadSpace(file, bytes.NewReader(data), []core.Protocol{promising})
		require.NoError(t, err)
		coverage, err := explore.NewCoverage(space)
		require.NoError(t, err)
		o := fuzz.Options{Protocol: promising, Coverage: coverage}
		r, err := (&fuzz.Campaign{Options: o, Runs: 500, Workers: 1}).Run(t.Context())
		require.NoError(t, err)
		require.Nil(t, r.Failure)
		require.Positive(t, r.Reached[checker.SawCommit])
	})
}

func storeCustomSpace(t *testing.T, file string) {
	size := explore.Size{RMs: 1, Acceptors: 1, Crashes: 1}
	c, err := explore.NewConfig(promising, size)
	require.NoError(t, err)
	space, _, err := explore.NewSpace(c, size, mc.Options{})
	require.NoError(t, err)
	var data bytes.Buffer
	require.NoError(t, space.Write(&data))
	require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o777))
	require.NoError(t, os.WriteFile(file, data.Bytes(), 0o666))
}
