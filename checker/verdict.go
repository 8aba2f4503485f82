package checker

import "paxoscommit/checker/mc"

// A Verdict is the result of a check. The zero value is Unknown, so a missing result never counts
// as success. Only Holds counts as success.
type Verdict = mc.Verdict

// The verdicts: the check was inconclusive, the property holds, or there is a counterexample.
const (
	Unknown  = mc.Unknown
	Holds    = mc.Holds
	Violated = mc.Violated
)
