package txn

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// The default Grace just fits into the servers' default quiet period.
func TestGraceBeyondQuietPeriodIsLoggedOnce(t *testing.T) {
	t.Parallel()
	cluster, db := newCluster(t), newShelf(1)
	for grace, want := range map[time.Duration]int{0: 0, 4 * time.Second: 1} {
		log := &logs{}
		cluster.open(func(c *Config) {
			c.Grace = grace
			log.use(c)
		}, db)
		require.Eventually(t, func() bool {
			return strings.Count(log.String(), `msg="connected to server"`) >= len(cluster.addrs)
		}, waitTimeout, 10*time.Millisecond)
		require.Equal(t, want, strings.Count(log.String(), "quiet period"), log.String())
	}
}
