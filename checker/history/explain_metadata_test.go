package history_test

import (
	"strings"
	"testing"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"

	"paxoscommit/checker/history"
)

func drawn(t *testing.T, h *history.History, r history.Result) string {
	t.Helper()
	var page strings.Builder
	require.NoError(t, h.Draw(&page, r))
	return page.String()
}

func TestTimelineShowsMetadataAsText(t *testing.T) {
	model, ops := store(), []porcupine.Operation{
		{Input: request{"put", "x", "1"}, Return: 1},
		{Input: request{"get", "x", ""}, Call: 2, Return: 3, Metadata: "\"><img>\x1b"},
	}
	h, r := checked(t, model, ops, history.DefaultBudget)
	require.Contains(t, drawn(t, h, r), "<small>&#34;&gt;&lt;img&gt;\ufffd</small>")
	require.NotContains(t, drawn(t, h, r), "<img")
	require.Equal(t, 1, strings.Count(drawn(t, h, r), "<small>"))

	ops[1].Metadata = "n2"
	model.DescribeOperationMetadata = func(node any) string { return "served by " + node.(string) }
	h, r = checked(t, model, ops, history.DefaultBudget)
	require.Contains(t, drawn(t, h, r), "<small>served by n2</small>")
}

func TestMetadataOfReturnEventTakesPrecedence(t *testing.T) {
	for want, ofReturn := range map[string]any{"call": nil, "return": "return"} {
		h, err := history.FromPorcupineEvents(store(), []porcupine.Event{
			{Value: request{"put", "x", "1"}, Metadata: "call"},
			{Kind: porcupine.ReturnEvent, Metadata: ofReturn},
		})
		require.NoError(t, err)
		require.Contains(t, drawn(t, h, h.Judge(history.DefaultBudget)), "<small>"+want+"</small>")
	}
}

func TestTimelineSurvivesAPanicAboutMetadata(t *testing.T) {
	model := store()
	model.DescribeOperationMetadata = func(node any) string { return node.(string) }
	ops := []porcupine.Operation{{Input: request{"get", "x", ""}, Output: "1", Metadata: 2}}
	h, r := checked(t, model, ops, history.DefaultBudget)
	require.Contains(t, drawn(t, h, r), "DescribeOperationMetadata panicked")
}
