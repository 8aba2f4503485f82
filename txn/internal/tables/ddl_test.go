package tables

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDDLReturnsWholeStatements(t *testing.T) {
	statements := DDL("mysql.sql", "paxoscommit.decision", "paxoscommit")
	require.Len(t, statements, 2)
	require.Equal(t, "create database if not exists paxoscommit", statements[0])
	require.Regexp(t, `^create table if not exists paxoscommit.decision \([^;]*\) engine = InnoDB$`,
		statements[1])
	require.Panics(t, func() { DDL("mysql.sql", "paxoscommit.other") })
}
