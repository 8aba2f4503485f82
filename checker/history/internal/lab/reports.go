package lab

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"

	"paxoscommit/checker/history"
	"paxoscommit/checker/history/internal/explain"
	"paxoscommit/checker/history/internal/model"
	"paxoscommit/checker/history/internal/models"
	"paxoscommit/checker/history/internal/reader"
	"paxoscommit/checker/history/internal/verdict"
	"paxoscommit/checker/mc"
)

// An AnswerCase is a log, and a pattern for its report. In the log a space separates rows, and a
// tab stands for a space.
type AnswerCase = struct{ Table, Fields, Want string }

var (
	suggestedFlag = regexp.MustCompile(`--field ([^\s,;]+)`)
	suggestedMap  = regexp.MustCompile(`--map (?:'([^']+)'|([^\s,;]+))`)
)

// RequireReports checks each case. A flag that an Unknown suggests must also be accepted, and must
// settle its question, unless there are several.
func RequireReports(t *testing.T, cases []AnswerCase) {
	t.Helper()
	for _, tt := range cases {
		text := strings.NewReplacer(" ", "\n", "\t", " ").Replace(tt.Table) + "\n"
		report := TextReport(t, text, history.ReadOptions{Fields: tt.Fields})
		require.Regexp(t, tt.Want, report, "%v", tt)
		question, _, _ := strings.Cut(report, "\n")
		if !strings.HasPrefix(question, "Unknown") || strings.Contains(question, "; and ") {
			continue
		}
		for _, flag := range suggestedFlag.FindAllStringSubmatch(question, -1) {
			if !strings.Contains(flag[1], "COLUMN") {
				settled := TextReport(t, text, history.ReadOptions{Fields: tt.Fields + "," + flag[1]})
				// With previous, an error's text or a cas without an answer raises another question.
				const isSettled = "^(Ok|Illegal|refused.*--map|Unknown.*(is an outcome|column swapped))"
				require.Regexp(t, isSettled, settled, "%v with %s", tt, flag[0])
			}
		}
		for _, flag := range suggestedMap.FindAllStringSubmatch(question, -1) {
			values := strings.Replace(flag[1]+flag[2], "=OUTCOME", "=fail", 1)
			settled := TextReport(t, text, history.ReadOptions{Fields: tt.Fields, Map: values})
			require.Regexp(t, "^(Ok|Illegal)", settled, "%v with %s", tt, flag[0])
		}
	}
}

// TextReport returns the text report on a history, or the error that rejects it.
func TextReport(t *testing.T, text string, o history.ReadOptions) string {
	t.Helper()
	h, err := history.ReadWith(strings.NewReader(text), o)
	if err != nil {
		return "refused: " + err.Error()
	}
	r, err := h.Check(Budget)
	require.NoError(t, err)
	var out strings.Builder
	require.NoError(t, h.Report(r).WriteText(&out))
	return out.String()
}

// JepsenText returns sequential operations as Jepsen prints them. Each is "f argument type result".
func JepsenText(ops ...string) string {
	var b strings.Builder
	for _, op := range ops {
		w := strings.Fields(op)
		fmt.Fprintf(&b, "0 :invoke :%s %s\n0 :%s :%s %s\n", w[0], w[1], w[2], w[0], w[3])
	}
	return b.String()
}

// SaveTest returns the history in the test that is saved for a log, and its failure.
func SaveTest(t testing.TB, model history.Model, log string) (string, *history.Failure) {
	t.Helper()
	h, err := history.Read(model, strings.NewReader(log))
	require.NoError(t, err)
	r := h.Judge(history.DefaultBudget)
	if h.LacksWrites(r) {
		h, err = h.ReadAgain(strings.NewReader(log))
		require.NoError(t, err)
		r = h.Judge(history.DefaultBudget)
	}
	require.Equal(t, mc.Violated, r.Verdict, r.Reason)
	var test strings.Builder
	require.NoError(t, h.Shrink(r, history.DefaultBudget).WriteTest(&test))
	saved := strings.Split(test.String(), "`")[1]
	require.LessOrEqual(t, strings.Count(saved, "invoke"), 50)
	var failure *history.Failure
	require.ErrorAs(t, history.CheckText(model.String(), saved), &failure, saved)
	require.Equal(t, mc.Violated, failure.Verdict, saved)
	return saved, failure
}

// VerdictWithin checks a log as the command does. A refusal counts as Unknown.
func VerdictWithin(t *testing.T, text string, o models.Options, l reader.Limits) mc.Verdict {
	t.Helper()
	o.Limits = l
	h, err := models.ReadWith(strings.NewReader(text), o)
	if err != nil {
		return mc.Unknown
	}
	r, err := verdict.Check(h, Budget)
	require.NoError(t, err, text)
	if model.LacksWrites(h, r.Result) {
		_, err = model.ReadAgain(h, strings.NewReader(text))
		require.NoError(t, err, text)
	}
	r.Prefix = nil // Skip the minimization.
	require.NotContains(t, explain.ReportOf(h, r).Reason, "internal error", text)
	return r.Verdict
}

// Drawn returns the page of a result.
func Drawn(t *testing.T, h *history.History, r history.Result) string {
	t.Helper()
	var page strings.Builder
	require.NoError(t, h.Draw(&page, r))
	return page.String()
}

// Checked returns the history of operations under a model, and its result.
func Checked(
	t testing.TB, model porcupine.Model, ops []porcupine.Operation, budget int,
) (*history.History, history.Result) {
	t.Helper()
	h, err := history.FromPorcupine(model, ops)
	require.NoError(t, err)
	r, err := h.Check(budget)
	require.NoError(t, err)
	return h, r
}

// A Failing is a testing.TB that records its failure.
type Failing struct {
	*testing.T
	Said string
}

// Fatalf records the message, and does not stop the test.
func (f *Failing) Fatalf(format string, args ...any) { f.Said = fmt.Sprintf(format, args...) }

// VerdictOfText returns the verdict on the text of a file.
func VerdictOfText(t *testing.T, text string) mc.Verdict {
	t.Helper()
	h, err := history.Read(0, strings.NewReader(text))
	require.NoError(t, err)
	result, err := h.Check(history.DefaultBudget)
	require.NoError(t, err)
	return result.Verdict
}
