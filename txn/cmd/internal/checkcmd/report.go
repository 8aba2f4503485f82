package checkcmd

import (
	"fmt"
	"strings"
	"unicode"

	"paxoscommit/internal/cli"
	"paxoscommit/txn/internal/rules"
)

// report is the command's result.
type report struct {
	Databases  []databaseReport `json:"databases"`
	NotVisible []string         `json:"invisible"`
}

type databaseReport struct {
	Number     int              `json:"number"`
	Error      string           `json:"error,omitempty"` // why no rule was checked
	Passed     int              `json:"passed"`
	Findings   []*rules.Finding `json:"findings"`
	NotChecked []unchecked      `json:"unchecked"`
}

type unchecked struct {
	Rule  string `json:"rule"`
	Error string `json:"error"`
}

// notVisible returns the requirements that no query of a primary shows.
func notVisible() []string {
	return []string{
		"replicas: their filters and settings, and which one a failover promotes",
		"PgBouncer and other proxies: version and pool size",
		"the services: pool limits, connection timeouts and driver versions",
		"tables that are hidden from this user, and the writes of recovery, which txn.Open tries",
	}
}

func (r report) exitCode() int {
	code := cli.ExitHolds
	for _, db := range r.Databases {
		for _, f := range db.Findings {
			if f.Severity != rules.Note {
				return cli.ExitViolated
			}
		}
		if db.Error != "" || len(db.NotChecked) > 0 {
			code = cli.ExitUnknown
		}
	}
	return code
}

func (r report) String() string {
	var text strings.Builder
	line := func(format string, args ...any) {
		text.WriteString(printable(fmt.Sprintf(format, args...)) + "\n")
	}
	for _, db := range r.Databases {
		if db.Error != "" {
			line("database %d: not checked: %s", db.Number, strings.Join(strings.Fields(db.Error), " "))
			continue
		}
		line("database %d: %s passed", db.Number, cli.Plural(db.Passed, "rule"))
		for _, f := range db.Findings {
			line("  %s %s: %s", f.Severity, f.Rule, f.Found)
			line("    risk: %s", f.Consequence)
			line("    fix:  %s", f.Remedy)
		}
		for _, u := range db.NotChecked {
			line("  not checked %s: %s", u.Rule, u.Error)
		}
	}
	line("not visible from here (see docs/transactions/settings.md):")
	for _, what := range r.NotVisible {
		line("  %s", what)
	}
	return text.String()
}

// printable keeps the name of a table from controlling the terminal. The spaces and joiners of
// other scripts stay, or a remedy would name another table (mutant remedy-loses-wide-space).
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsGraphic(r) || unicode.Is(unicode.Join_Control, r) {
			return r
		}
		return unicode.ReplacementChar
	}, text)
}
