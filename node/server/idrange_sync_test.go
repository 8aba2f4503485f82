//go:build unix

package server

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"paxoscommit/internal/link"
	"paxoscommit/node/internal/membership"

	"github.com/stretchr/testify/require"
)

// drawnRange returns distinct ID ranges in no order, as servers draw them.
func drawnRange(i uint32) uint32 { return (i + 1) * 82_951_117 % (1 << membership.RangeBits) }

// The ranges that a server has missed come after all older ones. It reports that it is ready
// meanwhile, and rejects their clients.
func TestOldRangesDoNotDelayMissedOnes(t *testing.T) {
	t.Parallel()
	for _, isReplacement := range []bool{false, true} {
		t.Run(fmt.Sprint("replacement=", isReplacement), func(t *testing.T) {
			runScripted(t, 3, func(t *testing.T, c *scriptedCluster) {
				const old = 10 * membership.RangePageSize
				var all []uint32
				for i := range uint32(old) {
					all = append(all, drawnRange(i))
				}
				p := c.peers[1]
				p.script(func(request, response *link.Hello) error {
					if request.From > 0 {
						response.IDRanges = all[request.From-1:]
						response.IDRanges = response.IDRanges[:min(len(response.IDRanges), old/10)]
					}
					return nil
				})
				c.config.Replace = isReplacement
				c.start()
				require.NoError(t, c.stop())
				p.change(func() { all = append(all, drawnRange(old)) })
				c.start()
				elapse(2 * time.Second)
				require.True(t, slices.Contains(c.ranges(old), drawnRange(old)))
				p.takeRequests(link.KindListRanges)
				elapse(time.Minute)
				require.Less(t, len(p.takeRequests(link.KindListRanges)), 10, "it then fetches rarely")
			})
		})
	}
}
