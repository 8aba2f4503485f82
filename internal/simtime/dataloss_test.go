package simtime

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDataLossExplainsEachStateAfterCrash(t *testing.T) {
	const old = "append a 1; sync a; sync .; "
	for steps, want := range map[string]map[string]string{
		old + "append a xy": {
			"a=1":   "discarded from a: 2-byte write at offset 1",
			"a=1x":  "tore a: kept 1 of the 2 bytes written at offset 1",
			"a=1xy": "",
		},
		old + "replace a 2": {
			"a=1": "discarded from a: truncation at offset 0, 1-byte write at offset 0",
			"a=":  "discarded from a: 1-byte write at offset 0",
			"a=2": "",
		},
		old + "remove a": {"a=1": "discarded the removal of a", "": ""},
		"mkdir d; sync .; dsync d/t 2; rename d/t d/a": {
			"d/":       "discarded the creation of d/t; discarded the rename of d/t to d/a",
			"d/ d/t=2": "discarded the rename of d/t to d/a",
			"d/ d/a=2": "",
		},
		"log ab": {"log=": "discarded from log: 2-byte write at offset 0", "log=ab": ""},
	} {
		simulate(t, 1, nil, func(t *testing.T, w *World) {
			h := idle(w, "a")
			runSteps(t, h, steps)
			for seed := range uint64(100) {
				next := h.fs.afterCrash(rand.New(rand.NewPCG(seed, 0)))
				state := strings.Join(append(dump("", next.root), dump("", next.logs)...), " ")
				require.Equal(t, want[state], strings.Join(next.lost, "; "), "%s: %s", steps, state)
			}
		})
	}
}
