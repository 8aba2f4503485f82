// Package readindex_test is the control for libraries/readindex. This module builds the same
// register with go.etcd.io/raft/v3 v3.7.0, which has fixed the stale read.
package readindex_test

import (
	"testing"

	"paxoscommit/checker/history"
	"paxoscommit/examples/simtest/libraries/readindex"
	"paxoscommit/simtest"
)

// TestFixedReleasePasses takes SIMTEST_RUNS=100 for whole campaigns.
func TestFixedReleasePasses(t *testing.T) {
	for name, c := range readindex.Configurations() {
		t.Run(name, func(t *testing.T) {
			simtest.Check(t, simtest.Options{Model: history.ModelRegister, Runs: 2}, c.Setup)
		})
	}
}

func TestPlanPassesWithFixedRelease(t *testing.T) {
	simtest.Replay(t, TestFixedReleasePasses, "default", readindex.StaleRead)
}
