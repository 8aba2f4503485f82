package mysql

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestMySQLBranchMayUnlockAtPrepareUntilItChangesRow(t *testing.T) {
	for name, c := range map[string]struct {
		isMySQL bool
		reply   reply
		want    bool
	}{
		"changed row": {mySQL, reply{to: "update t set n = 1"}, false},
		"same value":  {mySQL, reply{to: "update t set n = n", unchanged: true}, true},
		"select into": {mySQL, reply{to: "SELECT n INTO @n FROM t FOR UPDATE"}, true},
		"procedure":   {mySQL, reply{to: "call lock_row()"}, true},
		"execute":     {mySQL, reply{to: "execute lock_row"}, true},
		"column name": {mySQL, reply{to: "update t set selected = 1, call_id = 2"}, false},
		"MariaDB":     {mariaDB, reply{to: "update t set n = n", unchanged: true}, false},
	} {
		withScript(t, name, c.isMySQL, func(t *testing.T, m *Manager, s *script) {
			s.on(c.reply)
			b := begin(t, m, s)
			_, err := b.Gate().Tx().ExecContext(t.Context(), c.reply.to)
			require.NoError(t, err)
			require.NoError(t, b.Seal(t.Context()))
			require.Equal(t, c.want, b.MayUnlockAtPrepare())
			require.NoError(t, b.Rollback(t.Context()))
		})
	}
}

func TestMySQLBranchRemembersChangedRow(t *testing.T) {
	withScript(t, "MySQL", mySQL, func(t *testing.T, m *Manager, s *script) {
		s.on(reply{to: "n = n", unchanged: true})
		b := begin(t, m, s)
		for _, query := range []string{"update t set n = 1", "update t set n = n"} {
			_, err := b.Gate().Tx().ExecContext(t.Context(), query)
			require.NoError(t, err)
		}
		require.NoError(t, b.Seal(t.Context()))
		require.False(t, b.MayUnlockAtPrepare())
		require.NoError(t, b.Rollback(t.Context()))
	})
}
