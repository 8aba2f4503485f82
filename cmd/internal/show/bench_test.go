package show

import (
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/cmd/internal/drill"
	"paxoscommit/core"
	"paxoscommit/core/paxoscommit"
)

// BenchmarkRun draws a run of 36 steps on 9 nodes, with and without the what-if analysis.
func BenchmarkRun(b *testing.B) {
	cfg, err := drill.NewConfig(paxoscommit.Protocol{}, core.Sizes{RMs: 2, Acceptors: 3, Leaders: 2})
	require.NoError(b, err)
	r, err := drill.Run(cfg, drill.AtEnd, drill.Failure{})
	require.NoError(b, err)
	for name, failure := range map[string]Failure{"picture": 0, "what-if=cut": CutOff} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				p := New(r.Schedule, core.TxID{})
				p.WhatIf(failure, 0, len(p.Rows))
				p.Draw(p.Fit(Readable)).SVG("", 0, len(p.Rows))
			}
		})
	}
}
