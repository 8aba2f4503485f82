package txn

import (
	"testing"

	"paxoscommit/txn/internal/rm"

	"github.com/stretchr/testify/require"
)

// TestRecoveryCheckRepeatsUntilItSucceeds: only a new remedy replaces an earlier one.
func TestRecoveryCheckRepeatsUntilItSucceeds(t *testing.T) {
	runScriptLab(t, scriptSetup{}, func(t *testing.T, l *scriptLab) {
		db := l.db(1)
		db.fail("CheckRecovery", errSimLock)
		client := l.open()
		first := &rm.UnrecoverableError{Err: errScript, Remedy: "grant one"}
		second := &rm.UnrecoverableError{Err: errScript, Remedy: "grant another"}
		for _, step := range []struct{ err, want error }{
			{errScript, errScript},
			{first, first},
			{errScript, first},
			{second, second},
			{nil, nil},
			{errScript, nil},
		} {
			db.fail("CheckRecovery", step.err)
			l.sleep(firstScanAfter(5 * scriptGrace))
			require.Equal(t, step.want, client.DatabaseStats()[0].Err)
		}
		require.Len(t, l.times(db, "CheckRecovery"), 5)
	})
}
