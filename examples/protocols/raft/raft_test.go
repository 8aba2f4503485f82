package raft_test

import (
	"flag"
	"testing"

	"paxoscommit/core"
	"paxoscommit/fuzz"

	"example.com/protocols/raft"
)

var runs = flag.Uint64("runs", 1000, "random runs of each test")

// The participants stand for replicated shards, so only coordinators crash permanently.
func options() fuzz.Options {
	return fuzz.Options{
		Protocol: raft.Protocol{}, Faults: fuzz.AllFaults, MayDie: core.KindsOf(core.Leader),
		Seed: 1, CheckRuns: *runs,
	}
}

func TestRaft(t *testing.T) { fuzz.Check(t, raft.Protocol{}, options()) }

func TestRaftWithSynchronousTiming(t *testing.T) {
	o := options()
	o.Synchronous = true
	fuzz.Check(t, raft.Protocol{}, o)
}

func FuzzRaft(f *testing.F) { fuzz.Target(f, options()) }
