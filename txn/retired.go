package txn

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"paxoscommit/core"
)

// retired stands for a database that never comes back. It has applied every outcome, and holds
// nothing.
type retired struct{ n int }

// Retired takes the place of a database that never comes back, in Config.Databases. Without
// Retired, servers keep the transactions that this database has not finished, and other databases
// keep the decisions that it may ask for. Use Retired only when no service uses the real database
// any more. Never give its number to another database.
func Retired(number int) Database { return retired{number} }

func isRetired(db Database) bool {
	_, is := db.(retired)
	return is
}

var errRetired = errors.New("it is retired")

func (r retired) number() int { return r.n }
func (r retired) close()      {}

func (r retired) check(context.Context, *slog.Logger, task) (string, error) { return "", nil }

func (r retired) register(context.Context, string, func(*registry) error) error { return nil }

func (r retired) begin(context.Context, string) (branch, error) { return nil, errRetired }

func (r retired) finish(context.Context, string, bool) error { return nil }

func (r retired) prepared(context.Context, time.Duration, ...string) ([]string, error) {
	return nil, nil
}

func (r retired) shows(context.Context) ([]held, error) { return nil, nil }

func (r retired) query(context.Context, string) ([][]string, error) { return nil, nil }

func (r retired) checkRecovery(context.Context, bool) error { return nil }

func (r retired) createTables(context.Context) error { return nil }

func (r retired) addSource(context.Context, sourceRow) error { return nil }

func (r retired) oldSources(context.Context, string, time.Duration, int) ([]sourceRow, error) {
	return nil, nil
}

func (r retired) knows(context.Context, int64) (bool, error) { return false, nil }

func (r retired) dropSource(context.Context, int64, func() error) error { return nil }

func (r retired) makeDurable(context.Context) error { return nil }

// decided always returns errNoSource, because the decisions are gone with the database.
func (r retired) decided(context.Context, core.TxID, bool) (core.Value, error) {
	return core.NoValue, errNoSource
}

// retire removes the retired databases from the source rows of the others, so that these keep no
// decisions for them.
func (c *Client) retire(ctx context.Context) error {
	for _, gone := range c.numbers() {
		if !isRetired(c.databases[gone]) {
			continue
		}
		for _, rm := range c.numbers() {
			if c.away[rm] != nil {
				continue
			}
			db := c.databases[rm]
			all, err := db.oldSources(ctx, c.config.Cluster, anyAge, noLimit)
			for _, s := range all {
				var left string
				for _, member := range strings.Fields(s.members) {
					if number, _ := cutMember(member); number != gone {
						left += member + " "
					}
				}
				if err == nil && left != s.members {
					_, err = db.query(ctx, fmt.Sprintf("update paxoscommit.source set members = '%s' "+
						"where id = %d", left, s.id))
				}
			}
			if err != nil {
				return fmt.Errorf("database %d: %w", rm, err)
			}
		}
	}
	return nil
}
