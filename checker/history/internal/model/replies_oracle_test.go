package model_test

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"paxoscommit/checker"
	"paxoscommit/checker/history"
	"paxoscommit/checker/history/internal/lab"
	"paxoscommit/checker/history/internal/models"
	"paxoscommit/checker/history/internal/reader"
)

// A repliedOp is an operation on one register, or on one member of a set.
type repliedOp struct {
	f, column  string // column holds the reply.
	value      any
	reply      any
	start, end int
	isLost     bool
}

// step returns the next state and the reply of a correct store. nil is a missing key or member.
func (o repliedOp) step(held any) (next, reply any) {
	switch o.f {
	case "add":
		return true, held == nil
	case "contains":
		return held, held != nil
	case "get":
		return held, held
	default:
		if o.column == "previous" {
			return o.value, held
		}
		return nil, held != nil
	}
}

// hasOrder reports whether some order of the operations gives their replies. It tries them all.
func hasOrder(ops []repliedOp, held any) bool {
	firstEnd := math.MaxInt
	for _, o := range ops {
		if !o.isLost {
			firstEnd = min(firstEnd, o.end)
		}
	}
	for i, o := range ops {
		next, reply := o.step(held)
		if o.start < firstEnd && (o.isLost || reply == o.reply) &&
			hasOrder(slices.Delete(slices.Clone(ops), i, i+1), next) {
			return true
		}
	}
	return firstEnd == math.MaxInt
}

// drawReplies returns overlapping operations, in most of which one reply is replaced.
func drawReplies(r *rand.Rand) (ops []repliedOp) {
	kinds := lab.OneOf(r, []string{"get", "put", "put", "delete"},
		[]string{"contains", "add", "remove"})
	columns := map[string]string{
		"get": "result", "contains": "result", "put": "previous", "add": "changed", "remove": "changed",
		"delete": lab.OneOf(r, "previous", "deleted"),
	}
	var held any
	values := []any{nil}
	for i := range 4 + r.IntN(6) {
		o, at := repliedOp{f: kinds[0]}, 2000 // The first read shows that the store is empty.
		if i > 0 {
			o.f, o.isLost = lab.OneOf(r, kinds...), r.IntN(10) == 0
			at = 7000 + 1000*i
		}
		o.column = columns[o.f]
		o.start, o.end = at-100*(1+r.IntN(18))+i, at+100*(1+r.IntN(18))+50+i
		if o.f == "put" {
			o.value = 1 + r.IntN(4)
			values = append(values, o.value)
		}
		held, o.reply = o.step(held)
		ops = append(ops, o)
	}
	if o := &ops[1+r.IntN(len(ops)-1)]; r.IntN(5) < 3 {
		if flag, isFlag := o.reply.(bool); isFlag {
			o.reply = !flag
		} else {
			o.reply = lab.OneOf(r, values...)
		}
	}
	return ops
}

func logReplies(ops []repliedOp) string {
	var log strings.Builder
	for i, o := range ops {
		row := map[string]any{"client": i, "op": o.f, "start": o.start, "end": o.end, "status": "timeout"}
		if ops[0].f == "contains" {
			row["value"] = "m"
		} else if o.value != nil {
			row["value"] = o.value
		}
		if !o.isLost {
			row["status"], row[o.column] = "ok", o.reply
		}
		_ = json.NewEncoder(&log).Encode(row)
	}
	return log.String()
}

func TestDeclaredRepliesAgreeWithASearchOfAllOrders(t *testing.T) {
	r, runs, counts := rand.New(rand.NewPCG(12, 12)), lab.Short(2000), map[string]int{}
	for range runs {
		ops := drawReplies(r)
		log, want := logReplies(ops), map[bool]string{true: "Ok", false: "Illegal"}[hasOrder(ops, nil)]
		got, reason, _ := lab.JudgeLog(log, history.ReadOptions{})
		require.Contains(t, []string{want, "Unknown"}, got, "%s\n%s", reason, log)
		counts[got]++
		if got == "Illegal" && counts[got]%5 == 0 {
			lab.SaveTest(t, map[string]history.Model{
				"get":      history.ModelRegister,
				"contains": history.ModelSet,
			}[ops[0].f], log)
		}
	}
	require.Greater(t, min(counts["Ok"], counts["Illegal"]), runs/4, counts)
	require.Less(t, counts["Unknown"], runs/15, counts)
}

func TestDeleteThatFindsNothingExcusesNoLostKey(t *testing.T) {
	const head = "op,value,start,end,status "
	const twice = head + "put,1,1,2,OK get,1,3,4,OK delete,,5,6,OK delete,,7,8,"
	lab.RequireReports(t, []lab.AnswerCase{
		{head + "delete,,1,2,NotFound put,1,3,4,OK get,1,5,6,OK get,,7,8,NotFound", "", "^Illegal"},
		{head + "put,1,1,2,OK delete,,3,4,NotFound get,,5,6,NotFound", "", "^Unknown.*changed=status"},
		{twice + "NotFound", "changed=status", "^Ok"},
		{twice + "OK", "changed=status", "^Illegal"},
	})
}

func TestVersionsInAResultNeedOneFlag(t *testing.T) {
	log := lab.Puts("result", "4 1", "3 2", "2 3")
	require.Regexp(t, "^Unknown.*--field ack=result", lab.TextReport(t, log, history.ReadOptions{}))
	require.Regexp(t, "^Ok", lab.TextReport(t, log, history.ReadOptions{Fields: "ack=result"}))
}

// Each write names its predecessor, but the violation needs only the last three.
func TestCounterexampleOmitsRepliesThatItDoesNotNeed(t *testing.T) {
	pairs := []string{"1 null"}
	for i := 1; i < 60; i++ {
		pairs = append(pairs, fmt.Sprint(i+1, " ", i))
	}
	log := lab.Puts("previous", append(pairs, "61 59")...)
	require.Regexp(t, "^Illegal.*\nwhat differs:\n.*\nminimized counterexample, [34] op",
		lab.TextReport(t, log, history.ReadOptions{}))
	saved, _ := lab.SaveTest(t, history.ModelRegister, log)
	require.Contains(t, saved, `"previous":59`)
	require.LessOrEqual(t, strings.Count(saved, `"invoke"`), 4, saved)
}

// Each write names its predecessor, which pruning drops.
func TestPrunedLogKeepsTheVerdictOfItsReplies(t *testing.T) {
	for last, want := range map[string]checker.Verdict{
		"61 60": checker.Holds, "61 59": checker.Violated, "61 7": checker.Violated,
	} {
		pairs := []string{"1 null"}
		for i := 1; i < 60; i++ {
			pairs = append(pairs, fmt.Sprint(i+1, " ", i))
		}
		log, o := lab.Puts("previous", append(pairs, last)...),
			models.Options{Fields: "previous=previous"}
		require.Equal(t, want, lab.VerdictWithin(t, log, o, reader.Limits{PrunedOps: 8}), last)
	}
}

func TestEventsCarryTheirReplies(t *testing.T) {
	for want, changed := range map[string]bool{"^Ok": false, "^Illegal": true} {
		var text strings.Builder
		require.NoError(t, history.WriteJSON(&text, []history.Event{
			{Type: history.Invoke, F: "write", Value: json.RawMessage("1")},
			{Type: history.OK, F: "write", Previous: json.RawMessage("null")},
			{Type: history.Invoke, F: "write", Value: json.RawMessage("1")},
			{Type: history.OK, F: "write"},
			{Type: history.Invoke, F: "delete"},
			{Type: history.OK, F: "delete", Previous: json.RawMessage("1")},
			{Type: history.Invoke, F: "delete"},
			{Type: history.OK, F: "delete", Changed: &changed},
		}))
		require.Regexp(t, want, lab.TextReport(t, text.String(), history.ReadOptions{}))
	}
}

// The first replies of each log look like acknowledgments, and the later ones show that they are
// not. By then, pruning has passed over the first ones.
func TestPruningHidesNoReplyThatLookedLikeAnAcknowledgment(t *testing.T) {
	op := func(f, key string, value any, reply string) string {
		const event = `{"process":0,"type":%q,"f":%q,"key":%q,"value":%v%s}` + "\n"
		if reply != "" {
			reply = `,"result":` + reply
		}
		return fmt.Sprintf(event+event, "invoke", f, key, value, "", "ok", f, key, value, reply)
	}
	// overwrite writes from to last. A reply of "previous" is the value that the write has found.
	overwrite := func(from, last int, reply string) (log string) {
		for v := from; v <= last; v++ {
			log += op("write", "x", v, strings.ReplaceAll(reply, "previous", fmt.Sprint(v-1)))
		}
		return log
	}
	fill := func(reply string) (log string) {
		for v := 10; v <= 29; v++ {
			log += op("write", fmt.Sprint("k", v), v, reply)
		}
		return log
	}
	remove := func(reply string) string { return op("delete", "y", "null", reply) }
	put, others := op("write", "y", 5, ""), overwrite(10, 29, "")
	idle := strings.Repeat(op("read", "w", "null", ""), 20)
	for name, tt := range map[string]struct {
		log  string
		want checker.Verdict
	}{
		"blank":    {overwrite(10, 29, "") + overwrite(30, 32, "previous"), checker.Unknown},
		"null":     {overwrite(10, 29, "null") + overwrite(30, 32, "previous"), checker.Unknown},
		"constant": {overwrite(10, 29, "7") + overwrite(30, 32, "previous"), checker.Unknown},
		"two constants": {
			overwrite(10, 29, "7") + op("write", "z", 1, "8"), checker.Unknown,
		},
		"deleted twice": {
			put + remove("true") + remove("true") + others + remove("false"), checker.Unknown,
		},
		"a key that was not new": {
			op("write", "k10", 9, "null") + remove("") + fill("null") + op("write", "k29", 30, "29"),
			checker.Unknown,
		},
		"after a cas": {
			op("cas", "y", "[null,5]", "") + op("write", "y", 6, "null") + idle + op("write", "y", 7, "6"),
			checker.Unknown,
		},
		"a constant that one write lacks": {
			put + op("write", "y", 6, "1") + idle + op("write", "y", 1, "1"), checker.Unknown,
		},
		"acknowledged":      {overwrite(10, 32, `"OK"`), checker.Holds},
		"deleted once":      {put + remove("true") + others + remove("false"), checker.Holds},
		"new keys, blank":   {fill("") + op("write", "k10", 30, "10"), checker.Holds},
		"new keys, null":    {fill("null") + op("write", "k10", 30, "10"), checker.Holds},
		"all have a reply":  {overwrite(10, 10, "null") + overwrite(11, 32, "previous"), checker.Holds},
		"only deletes vary": {others + put + remove("5") + remove("null"), checker.Holds},
	} {
		log := op("read", "w", "null", "") + tt.log + op("read", "w", "null", "")
		for batch := range 25 {
			got := lab.VerdictWithin(t, log, models.Options{}, reader.Limits{PrunedOps: batch})
			assert.Equal(t, tt.want, got, "%s, pruned after %d operations", name, batch)
		}
	}
}
