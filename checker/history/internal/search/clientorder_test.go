package search

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/checker/mc"
)

// The three checkers enforce the order of the clients in unrelated ways.
func TestCheckersAgreeOnTheOrderOfClients(t *testing.T) {
	r, decidedByOrder := rand.New(rand.NewPCG(5, 5)), 0
	for range 1000 {
		var rows [][4]int64
		for i := range int64(9) { // Operation i belongs to client i%3, and they all overlap.
			row := write(i+1, i+1, 20+i)
			if r.IntN(2) == 0 && i > 0 {
				row = read(0, i+1, 20+i)
				if other := rows[r.IntN(len(rows))]; r.IntN(8) > 0 {
					row[1] = other[1]
				}
			}
			rows = append(rows, row)
		}
		h := register(rows...)
		ordered := h.InClientOrder(func(id int) [2]int { return [2]int{id % 3} })
		want, _ := DirectChecker().Check(ordered, 1<<20)
		for _, checker := range []Checker{PorcupineChecker(), ZonesChecker()} {
			got, _ := checker.Check(ordered, 1<<20)
			require.Equal(t, want.Verdict, got.Verdict, "%s: %v", checker.Name, rows)
		}
		if free, _ := DirectChecker().Check(h, 1<<20); free.Verdict == mc.Holds &&
			want.Verdict == mc.Violated {
			decidedByOrder++
		}
	}
	require.Greater(t, decidedByOrder, 100)
}
