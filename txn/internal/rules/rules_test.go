package rules_test

import (
	"slices"
	"testing"

	"paxoscommit/txn/internal/mysql"
	"paxoscommit/txn/internal/postgres"
	"paxoscommit/txn/internal/rm"
	"paxoscommit/txn/internal/rules"

	"github.com/stretchr/testify/require"
)

func TestStrictRefusesRegisteredDatabaseOnlyForSettingsAndOwnPrivileges(t *testing.T) {
	always := []string{
		"primary", "prepared-transactions", "durable-commits", "schema-privileges", "publication",
		"mysql-version", "xa-recover", "semisync-wait-point", "semisync-fallback", "binlog-filter",
		"read-only-exemption", "xa-detach", "galera",
	}
	ifNew := append([]string{
		"unlogged-tables", "non-transactional-tables", "other-users", "semisync-inactive",
	}, always...)
	for _, rule := range slices.Concat(postgres.Rules(), mysql.Rules()) {
		rule.Test = func(*rules.Input) *rules.Finding { return &rules.Finding{} }
		f, err := rules.NewPass(rules.Source{}, rm.Role{}).Evaluate(t.Context(), &rule)
		require.NoError(t, err)
		require.Equal(t, slices.Contains(always, rule.Name), f.IsRefused(false), rule.Name)
		require.Equal(t, slices.Contains(ifNew, rule.Name), f.IsRefused(true), rule.Name)
	}
}

func TestRemedySaysIfItOmitsObjects(t *testing.T) {
	const hint = "-- repeat for the other tables"
	rows := slices.Repeat([][]string{{"notes"}}, 11)
	require.Contains(t, rules.ObjectsIn(rows, "fix NAME;").Remedy, "fix notes; "+hint)
	require.NotContains(t, rules.ObjectsIn(rows[:10], "fix NAME;").Remedy, hint)
	require.Empty(t, rules.ObjectsIn(rows, "").Remedy, "the rule's own remedy applies")
}
