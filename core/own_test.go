package core_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/core"
)

func TestOwnTypesAreTheirNames(t *testing.T) {
	types := map[core.MsgType]string{}
	for _, name := range []string{"Log-once", "Log-once2", "Aa", "A-", "Zzzzzzzzzzzz"} {
		m := core.Own[core.MsgType](name)
		require.Equal(t, name, m.String())
		require.Empty(t, types[m], "%s is the type of another name", name)
		types[m] = name
		parsed, err := core.ParseMsgType(name)
		require.NoError(t, err)
		require.Equal(t, m, parsed)
		require.Equal(t, int(core.NoMsg), m.Index())
	}
	require.Equal(t, "Slot", core.Own[core.RecordType]("Slot").String())
	doubt := core.Own[core.TimerKind]("Doubt")
	require.Equal(t, "rm1 Doubt tx=c1.1", core.Timer{
		Kind: doubt, Role: core.Role{Kind: core.RM, ID: 1}, Tx: core.TxID{Origin: 1, Seq: 1},
	}.String())
	parsed, err := core.ParseTimerKind("Doubt")
	require.NoError(t, err)
	require.Equal(t, doubt, parsed)
}

func TestTypesOfCoreHaveNames(t *testing.T) {
	for m := core.NoMsg + 1; int(m) < core.NumMsgTypes; m++ {
		parsed, err := core.ParseMsgType(m.String())
		require.NoError(t, err)
		require.Equal(t, m, parsed, m.String())
		require.Equal(t, int(m), m.Index())
	}
	for r := core.NoRecord; int(r) < core.NumRecordTypes; r++ {
		require.NotEmpty(t, r.String())
	}
}

func TestInvalidTypeNamesAreRejected(t *testing.T) {
	for _, name := range []string{
		"", "L", "log-once", "Log_once", "Log once", "LOG", "LogOnce", "Log-oncé", "Aaaaaaaaaaaaa",
	} {
		require.Panics(t, func() { core.Own[core.MsgType](name) }, name)
		_, err := core.ParseMsgType(name)
		require.Error(t, err, name)
	}
}

// A type, field or value without a name is printed as a number.
func TestUnknownTypesPrintAsNumbers(t *testing.T) {
	for n := uint64(1); n != 0; n <<= 1 {
		name := core.MsgType(n).String()
		if parsed, err := core.ParseMsgType(name); err == nil {
			require.Equal(t, core.MsgType(n), parsed)
		} else {
			require.Contains(t, name, "type")
		}
	}
}

func TestRenumberReplacesAllThatIsNamed(t *testing.T) {
	said := func(id uint8) core.Message {
		one := core.SetOf(id)
		return core.Message{
			From: core.Role{Kind: core.RM, ID: id}, To: core.Role{Kind: core.Acceptor, ID: id},
			Members: one, Votes: core.Votes{Prepared: one, Aborted: one}, Joined: one, Low: 1, Bal: 1,
		}
	}
	m := said(1)
	m.Renumber(func(r core.Role) core.Role {
		r.ID++
		return r
	}, func(s core.Set) core.Set { return s << 1 })
	require.Equal(t, said(2), m)
}
