package paxoscommit

import (
	"testing"

	"paxoscommit/core"

	"github.com/stretchr/testify/require"
)

// An acceptor that has lost its log learns the outcome from the others, if their reports suffice.
func TestConclude(t *testing.T) {
	says := func(acc uint8, bal core.Ballot, v core.Votes) core.Message {
		m := phase1b(acc, 1, bal, bal, v)
		m.Members = core.SetOf(1, 2)
		return m
	}
	never := core.Message{Type: core.MsgPhase1b, From: accRole(2), Tx: txID(1)} // never saw it
	told := msg(core.MsgAbort, ldrRole(1), accRole(2))
	for name, c := range map[string]struct {
		said []core.Message
		want string
	}{
		"committed": {[]core.Message{says(1, 0, prepared(1)), says(2, 0, prepared(1, 2))}, "commit"},
		"a higher ballot has aborted it": {
			[]core.Message{says(1, 0, prepared(1, 2)), says(2, 1, aborted(1, 2))}, "abort",
		},
		"a vote is missing, so it was aborted": {
			[]core.Message{says(1, 0, prepared(1)), never}, "abort",
		},
		"one has all votes":       {[]core.Message{says(1, 0, prepared(1, 2)), never}, "commit"},
		"one alone is not enough": {[]core.Message{says(1, 0, prepared(1, 2))}, ""},
		"one that was told is":    {[]core.Message{told}, "abort"},
	} {
		t.Run(name, func(t *testing.T) {
			m, ok := Conclude(apart(t, 2, 3, 1), accRole(3), c.said)
			require.Equal(t, c.want != "", ok)
			if ok {
				require.Equal(t, "ldr1->acc3 "+c.want+" tx=c1.1", m.String())
				require.Equal(t, core.SetOf(1, 2), m.Members)
			}
		})
	}
}
