package presumed_test

import (
	"testing"

	"example.com/protocols/presumed"

	"paxoscommit/fuzz"
)

// Two-phase commit blocks if its coordinator crashes permanently.
var options = fuzz.Options{Faults: fuzz.AllFaults &^ fuzz.Deaths}

func TestPresumedAbort(t *testing.T) { fuzz.Check(t, presumed.Protocol{}, options) }

func TestPresumedCommit(t *testing.T) { fuzz.Check(t, presumed.Protocol{Commit: true}, options) }
