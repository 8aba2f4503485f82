package history_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/checker/history"
)

func TestReportShowsBothEndsOfLongValue(t *testing.T) {
	for _, filler := range []string{"a", "\u00e9", "\u20ac", "\U0001f600"} {
		long := strings.Repeat(filler, 150) + "<early>" + strings.Repeat(filler, 1000)
		var rec history.Recorder
		rec.Call(0, request{"put", "x", long + "<written>"}).Return(nil)
		rec.Call(0, request{"get", "x", ""}).Return(long + "<read>")
		_, last, _ := strings.Cut(rec.Check(store()).Error(), "the state is then")
		require.Regexp(t, "<early>.*<written>.*\n.*<early>.*<read>", last)
		require.NotContains(t, last, "\ufffd")
	}
}

// A workload keeps only a part of each response.
func TestPageShowsBothEndsOfLongResponse(t *testing.T) {
	for _, length := range []int{250, 2000} {
		long := "early" + strings.Repeat("a", length)
		h, err := history.Read(0, strings.NewReader(fmt.Sprintf(`
{:process 0, :type :invoke, :f :echo, :value "%[1]ssent"}
{:process 0, :type :ok, :f :echo, :value {:echo "%[1]sreceived"}}`, long)))
		require.NoError(t, err)
		result, err := h.Check(history.DefaultBudget)
		require.NoError(t, err)
		require.Regexp(t, `early.*\.\.\..*received"}$`, h.Describe(0))
		var page strings.Builder
		require.NoError(t, h.Draw(&page, result))
		require.Contains(t, page.String(), "areceived")
	}
}
