package history

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/checker/history/internal/explain"
	"paxoscommit/checker/history/internal/models"
)

// With three lost updates, the report explains one and counts all.
func TestReportsCountAnomalies(t *testing.T) {
	var text strings.Builder
	event := func(process int, typ, saw string, round int) {
		const line = `{"process":%d,"type":"%s","f":"txn","value":[["r","x%d",%s],["w","x%d",%d]]}` + "\n"
		fmt.Fprintf(&text, line, process, typ, round, saw, round, process+1)
	}
	for round := range 3 {
		for _, typ := range []string{"invoke", "ok"} {
			event(0, typ, "null", round)
			event(1, typ, "null", round)
		}
		h, err := models.Read(0, strings.NewReader(text.String()))
		require.NoError(t, err)
		report := explain.ReportOf(h, models.Judge(h, testBudget))
		var lines strings.Builder
		require.NoError(t, report.WriteText(&lines))
		want := fmt.Sprintf("\nAnomalies found: at least %d lost updates.\n", round+1)
		require.Equal(t, round > 0, strings.Contains(lines.String(), want), lines.String())
		for _, a := range report.Anomalies {
			require.Equal(t, a.Name == "lost update", a.Found == round+1, a.Name)
		}
	}
}

func TestReportSurvivesAnOverwrittenValueThatNobodyWrote(t *testing.T) {
	for _, unwritten := range []string{"7", "nil"} {
		txn := func(ops string) string { return "txn " + ops + " ok " + ops }
		text := jepsenText(txn("[[:w,0,1]]"), txn("[[:r,1,"+unwritten+"],[:w,1,2]]"),
			txn("[[:r,0,"+unwritten+"]]"))
		require.Regexp(t, "(?s)^Illegal.*never written", textReport(t, text, ReadOptions{Initial: "0"}))
	}
}
