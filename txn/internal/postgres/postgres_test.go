package postgres

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"paxoscommit/internal/simtime"
	"paxoscommit/txn/internal/rm"

	"github.com/stretchr/testify/require"
)

var noLog = slog.New(slog.DiscardHandler)

func TestCheckRejectsOnlySettingsThatRoleNeeds(t *testing.T) {
	for _, c := range []struct {
		settings string // max_prepared_transactions and fsync
		role     rm.Role
		want     string
	}{
		{"9|on", rm.Role{Prepares: true, Decides: true}, ""},
		{"0|on", rm.Role{Decides: true}, ""},
		{"0|on", rm.Role{Prepares: true}, "max_prepared_transactions is 0"},
		{"9|off", rm.Role{Prepares: true}, ""},
		{"9|off", rm.Role{Decides: true}, "set fsync = on"},
	} {
		p, s := scripted(t, answer("fsync", c.settings+"|7/shop|f"))
		if c.want == "" {
			s.steps = append(s.steps, answer(positionSQL, "00000001 5"))
		}
		name, err := p.Check(t.Context(), noLog, c.role)
		if c.want != "" {
			require.ErrorContains(t, err, c.want)
			continue
		}
		require.NoError(t, err)
		require.Equal(t, "PostgreSQL 7/shop", name)
	}
}

func TestEarlierTimelineIsOldPrimaryForOneMinuteAndThenRestore(t *testing.T) {
	require.NoError(t, simtime.Run(t, func(t *testing.T) {
		p, s := scripted(t)
		read := func(position string) error {
			s.steps = []step{answer(positionSQL, position)}
			return p.ReadPosition(t.Context())
		}
		for _, position := range []string{"00000001 5", "00000002 6", "00000002 7"} {
			require.NoError(t, read(position))
		}
		time.Sleep(time.Minute - time.Nanosecond)
		require.ErrorIs(t, read("00000001 8"), ErrOldPrimary)
		require.True(t, s.isClosed)
		require.Equal(t, at(t, "00000002 7"), p.LatestPosition())
		time.Sleep(time.Nanosecond)
		require.NoError(t, read("00000001 8"))
		require.Equal(t, at(t, "00000001 8"), p.LatestPosition())
	}))
}

func TestOvertakenScanIsNotRestore(t *testing.T) {
	require.NoError(t, simtime.Run(t, func(t *testing.T) {
		early, late := answer(positionSQL, "00000001 5||f|f|f"), answer(positionSQL, "00000001 6")
		early.delay = 2 * time.Second
		p, _ := scripted(t, early, late, early)
		scan := func() error { _, err := p.Recover(t.Context(), 0); return err }

		overtaken := make(chan error)
		go func() { overtaken <- scan() }()
		synctest.Wait()
		time.Sleep(time.Second)
		require.NoError(t, p.ReadPosition(t.Context()))
		require.NoError(t, <-overtaken)
		require.False(t, p.Resolver.mayHaveLostWrites(p.LatestPosition()))

		require.NoError(t, scan())
		require.True(t, p.Resolver.mayHaveLostWrites(p.LatestPosition()), "the LSN has decreased")
	}))
}

func TestOvertakenPositionIsIgnoredOnlyIfLowerOnSameTimeline(t *testing.T) {
	const first = "00000001 6@7"
	for overtaken, want := range map[string]string{
		"00000001 5@7": first,
		"00000001 7@7": "00000001 7@7",
		"00000002 5@7": "00000002 5@7", // a lagging standby was promoted
		"00000001 5@8": "00000001 5@8", // a copy
	} {
		require.NoError(t, simtime.Run(t, func(t *testing.T) {
			slow := answer(positionSQL, overtaken)
			slow.delay = 2 * time.Second
			p, _ := scripted(t, slow, answer(positionSQL, first))

			done := make(chan error)
			go func() { done <- p.ReadPosition(t.Context()) }()
			synctest.Wait()
			time.Sleep(time.Second)
			require.NoError(t, p.ReadPosition(t.Context()))
			require.NoError(t, <-done)
			require.Equal(t, at(t, want), p.LatestPosition(), overtaken)
		}))
	}
}

// pg_upgrade resets the timeline ID, and changes the system identifier.
func TestEarlierTimelineOfOtherSystemIsNotOldPrimary(t *testing.T) {
	p, s := scripted(t, answer(sessionRequest, "00000001 9@8|f|f|none|f"))
	require.NoError(t, p.notePosition(s, "00000002 6@7", time.Now()))
	now, err := p.recentPosition(t.Context(), s)
	require.NoError(t, err)
	require.Equal(t, at(t, "00000001 9@8"), now)
	require.NoError(t, p.notePosition(s, "00000001 9@8", time.Now()))
}

// Until the next scan, the latest position is that of the original. A branch that recorded it would
// be reported as lost if another client committed it.
func TestBranchOnCopyRecordsPositionOfCopy(t *testing.T) {
	onCopy := answer(sessionRequest, "00000001 9@8|f|f|none|f")
	p, s := scripted(t, onCopy, onCopy)
	require.NoError(t, p.notePosition(s, "00000001 6@7", time.Now()))
	require.NoError(t, p.loadSession(t.Context(), s))
	now, err := p.recentPosition(t.Context(), s)
	require.NoError(t, err)
	require.Equal(t, at(t, "00000001 9@8"), now)
}

// Behind a pooler, the connection of a session on timeline 1 may lead anywhere after a failover.
func TestBranchDoesNotPrepareOnOldPrimary(t *testing.T) {
	for now, want := range map[string]error{
		"00000001 9": ErrOldPrimary, "standby": ErrStandby, "00000002 9": nil, "00000003 9": nil,
	} {
		b, s := scriptedBranch(t, answer(sessionRequest, "00000001 5|f|f|none|f"),
			answer(sessionRequest, now+"|f|f|none|f"))
		if want == nil {
			s.steps = append(s.steps, answer("PREPARE"))
		}
		require.NoError(t, b.attach(t.Context(), s))
		require.NoError(t, b.DB.notePosition(s, "00000002 6", time.Now()))
		err := b.Prepare(t.Context())
		require.ErrorIs(t, err, want, now)
		require.Equal(t, want != nil, rm.IsRolledBack(err), now)
	}
}

// The manager has read no position yet, so the session's timeline is news to it, as it is between a
// failover and the next scan.
func TestSessionDoesNotInheritLocalSettingsAfterFailover(t *testing.T) {
	eachDriver(t, "", func(t *testing.T, f *fixture) {
		b := f.begin()
		b.LimitLockWaits(time.Minute)
		require.NoError(t, b.exec("set local role tenant; insert into t values (1)").Prepare(f.ctx))
		require.Equal(t, []string{"app"}, f.admin("select owner from pg_prepared_xacts"))
		require.NoError(t, b.Resolve(f.ctx, true))
		require.Equal(t, "2s", lockTimeoutIn(f, 2*time.Second))
	})
}

func TestSessionSkipsStandbysIfItDidOnEitherServer(t *testing.T) {
	for _, skips := range [][2]string{{"t", "f"}, {"f", "t"}} {
		p, s := scripted(t, answer(sessionRequest, "00000001 5|"+skips[0]+"|t|none|f"),
			answer(sessionRequest, "00000002 6|"+skips[1]+"|t|none|f"))
		require.NoError(t, p.loadSession(t.Context(), s))
		_, err := p.recentPosition(t.Context(), s)
		require.NoError(t, err)
		require.True(t, skipsStandbys(s))
	}
}
