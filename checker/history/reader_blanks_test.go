package history

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/checker/history/internal/reader"
)

// sequentialRows returns a JSON request log of one client, with the given fields in each row.
func sequentialRows(rows ...string) string {
	var log strings.Builder
	for i, fields := range rows {
		fmt.Fprintf(&log, `{"client":1,"start":%d,"end":%d,%s}`+"\n", 10*i+1, 10*i+5, fields)
	}
	return log.String()
}

// beyondLookAhead repeats some events, and pads them at PAD, until they exceed the look-ahead.
func beyondLookAhead(events string) string {
	return strings.Repeat(strings.ReplaceAll(events, "PAD", `"`+strings.Repeat("z", 4096)+`":1`), 300)
}

// withAdvice returns the options for all flags in a text.
func withAdvice(text string) (o ReadOptions) {
	for _, flag := range suggestedFlag.FindAllStringSubmatch(text, -1) {
		o.Fields += "," + flag[1]
	}
	for _, flag := range suggestedMap.FindAllStringSubmatch(text, -1) {
		o.Map += "," + flag[1] + flag[2]
	}
	return o
}

func TestReadingIsNamedWithTheFlagThatChangesIt(t *testing.T) {
	const (
		put     = `"op":"put","value":1,"status":200`
		swapped = `"op":"cas","old":1,"value":2,"status":200,"succeeded":true`
	)
	for _, tt := range []struct{ name, log, first, note, then string }{
		{
			"etcd omits false",
			sequentialRows(put, swapped, `"op":"cas","old":1,"value":3,"status":200`),
			"^Ok", `Took 1 operation with a blank "succeeded" as answered with false`, "^Illegal",
		},
		{
			"a refused cas takes effect",
			sequentialRows(put, swapped, `"op":"cas","old":2,"value":3,"status":200`,
				`"op":"cas","old":7,"value":8,"status":null`, `"op":"get","value":3,"status":200`),
			"^Illegal", `Took 1 operation with a blank "succeeded"`, "^Ok.* 1 indeterminate",
		},
		{
			"Valkey answers nil",
			sequentialRows(`"op":"get","result":null`, `"op":"set","value":1,"error":"timeout"`,
				`"op":"cas","old":1,"value":2,"result":true`, `"op":"cas","old":2,"value":3,"result":null`,
				`"op":"get","result":3`),
			"^Illegal", `Took 1 operation with a blank "result" as answered with false`, "^Ok",
		},
		{
			"a null status is a timeout",
			sequentialRows(`"op":"set","value":1,"status":"OK"`, `"op":"get","value":1,"status":"OK"`,
				`"op":"get","value":null,"status":null`, `"op":"get","value":null,"status":null`),
			"^Ok", `Took 2 reads with a blank "status" as unanswered`, "^Illegal",
		},
		{
			"a missing key has no value",
			sequentialRows(`"op":"put","value":1`, `"op":"get","output":{"value":1}`,
				`"op":"get","output":{}`),
			"^Unknown", `Took 1 read with a blank "output.value" as unanswered`, "^Illegal",
		},
		{
			"no read has a value", sequentialRows(put, `"op":"get","status":200`),
			"^refused", "if the log omits null", "^Illegal",
		},
		{
			"a timeout has neither status nor result",
			sequentialRows(`"op":"generate","value":1,"status":200`, `"op":"generate"`,
				`"op":"generate","value":2,"status":200`),
			"^refused", `if operations without "status" got no response`, "^Ok",
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			report := textReport(t, tt.log, ReadOptions{})
			require.Regexp(t, tt.first, report)
			_, advice, found := strings.Cut(report, tt.note)
			require.True(t, found, report)
			advice, _, _ = strings.Cut(advice, "\n")
			report = textReport(t, tt.log, withAdvice(advice))
			require.Regexp(t, tt.then, report)
			require.NotContains(t, report, tt.note)
		})
	}
}

func TestBlankCannotMeanWhatTheFileSpells(t *testing.T) {
	const log = "client,op,old,value,start,end,status,swapped 1,put,,1,1,2,200 " +
		"1,cas,1,2,3,4,200,true 1,cas,2,3,5,6,200 1,get,,3,7,8,200"
	requireReports(t, []answerCase{
		{log, "", "^Illegal"},
		{log + " 1,cas,1,4,9,10,200,false", "", "^Ok"},
		{strings.ReplaceAll(log, "200", "") + " 1,cas,1,4,9,10,,false 1,get,,,11,12,timeout", "", "^Ok"},
	})
}

func TestIllegalNamesWhatCannotBeDecided(t *testing.T) {
	const (
		put      = `"op":"put","value":1`
		cas      = `"op":"cas","old":7,"value":2`
		noAnswer = "No cas has an answer, so 2 counted as successful"
		pairs    = "Every written value is a pair, and 2 writes went to one register"
	)
	keyed := []string{
		`"op":"put","value":["x",1]`, `"op":"put","value":["y",2]`, `"op":"get","value":["x",1]`,
	}
	for log, want := range map[string]string{
		sequentialRows(put, cas, cas):                        noAnswer,
		sequentialRows(put, cas, cas+`,"status":"mismatch"`): "",
		sequentialRows(put, cas+`,"swapped":true`):           "",
		sequentialRows(keyed...):                             pairs,
		sequentialRows(keyed[0], put, keyed[2]):              "",
		sequentialRows(keyed[0], keyed[2]):                   "",
	} {
		report := textReport(t, log, ReadOptions{})
		if want == "" {
			require.NotRegexp(t, "refused|has an answer|is a pair", report)
		} else {
			require.Regexp(t, "(?s)^Illegal.*"+want, report)
		}
	}
}

func TestEvidenceBeyondTheLookAheadQuestionsEarlierBlanks(t *testing.T) {
	op := func(call, answer string) string {
		return `{"client":1,"type":"call",` + call + "}\n" +
			`{"client":1,"type":"return","status":200` + answer + "}\n"
	}
	const yes, no = `,"swapped":true`, `,"swapped":false`
	puts := beyondLookAhead(op(`"op":"put","value":1,PAD`, ""))
	put := op(`"op":"put","value":1`, "")
	const matches, differs = `"op":"cas","value":[1,1]`, `"op":"cas","value":[7,8]`
	for i, tt := range []struct{ log, want string }{
		{put + op(differs, "") + puts + op(matches, yes), "^Unknown.*swapped:=false"},
		{put + op(matches, "") + puts + op(matches, yes), "^Unknown.*swapped:=false"},
		{put + op(matches, yes) + op(matches, "") + puts + op(differs, no), "^Unknown"},
		{put + op(matches, yes) + puts + op(differs, ""), "^Ok"},
		{puts + op(differs, "") + op(matches, yes), "^Ok"}, // The first cas starts a new look-ahead.
	} {
		require.Regexp(t, tt.want, textReport(t, tt.log, ReadOptions{}), "case %d", i)
	}
}

func TestDashIsNotAValue(t *testing.T) {
	const (
		result = "client,op,value,got,start,end 1,put,a,-,1,2 2,get,-,a,5,6"
		cond   = "client,op,value,if_match,start,end 1,put,a,-,1,2 1,put,b,a,3,4 2,get,b,-,5,6"
		stream = "client,type,op,value,got\n1,call,put,a\n1,return\n1,call,del\n1,return\n" +
			"1,call,get\n1,return,get,,-\n"
	)
	requireReports(t, []answerCase{
		{result, "", "^Unknown.*--field result=got"},
		{result, "result=got", "^Ok"},
		{cond, "old=if_match", "^Ok"},
		{cond + " 1,put,c,a,7,8", "", "^Unknown.*--field old=if_match"},
	})
	report := textReport(t, stream, ReadOptions{Fields: "result=got"})
	require.Regexp(t, "^Unknown.*--map got:-=null", report)
	require.Regexp(t, "^Ok", textReport(t, stream, withAdvice(report+"--field result=got")))
}

func TestRefusedTryLockCannotExplainARelease(t *testing.T) {
	for _, refusal := range []string{`"ok":false`, `"result":false`, `"status":409`} {
		log := sequentialRows(`"op":"lock",`+refusal, `"op":"unlock"`)
		ifSo, _, _ := strings.Cut(textReport(t, log, ReadOptions{}), "if so")
		require.Regexp(t, "^Unknown.*acquire did nothing", ifSo)
		require.Regexp(t, "^Illegal", textReport(t, log, withAdvice(ifSo)))
	}
}

func TestSwappedOnACASToFalseSaysNothingOfOthers(t *testing.T) {
	const log = `{"process":0,"type":"invoke","f":"cas","value":[null,false]}
{"process":0,"type":"ok","value":false,"swapped":true}
{"process":0,"type":"invoke","f":"cas","value":[false,true]}
{"process":0,"type":"ok"}
`
	require.Regexp(t, "^Ok", textReport(t, log, ReadOptions{}))
}

func TestThreadIDIsAClient(t *testing.T) {
	const log = "thread,op,value,start,end 140616520058560,set,a,1,2 140616528451264,get,"
	requireReports(t, []answerCase{
		{log + "a,3,4", "", "^Ok"},
		{log + "a,3,4 140616536843968.0,get,a,5,6", "", "^Ok"}, // As pandas writes it.
		{log + ",3,4", "", "(?s)^Illegal.*140616520058560.*140616528451264"},
	})
}

func TestUnsupportedFormatListsTheFormats(t *testing.T) {
	for _, line := range []string{
		"time=2026-03-01T10:00:00Z level=INFO msg=request op=put key=x value=1",
		"time=2026-03-01T10:00:00Z level=DEBUG msg=request op=put key=x value=1",
		"2026-03-01 10:00:00,123 put, x, 1",
		"[INFO] put x 1",
		"[2026-03-01 10:00:00] put x 1",
		"/kv/x PUT 200",
		"<history/>",
	} {
		require.Contains(t, textReport(t, line+"\n", ReadOptions{}), reader.WantFormats, line)
	}
}

// okEvents returns events of one client: the fields of an invocation, of its completion, and so on.
func okEvents(fields ...string) string {
	var log strings.Builder
	for i, f := range fields {
		fmt.Fprintf(&log, `{"process":0,"type":%q,%s}`+"\n", []string{"invoke", "ok"}[i%2], f)
	}
	return log.String()
}

func TestTypeOKMayBeTheAnswerOfACAS(t *testing.T) {
	log := func(answer, read string) string {
		return okEvents(`"f":"cas","value":[null,2]`, `"swapped":true`,
			`"f":"cas","value":[2,3]`, answer, `"f":"read"`, `"value":`+read)
	}
	for _, answer := range []string{`"value":true`, `"value":true,"swapped":null`} {
		require.Regexp(t, "^Ok", textReport(t, log(answer, "3"), ReadOptions{}))
	}
	for _, answer := range []string{`"value":[2,3]`, `"f":"cas"`, `"swapped":null`} {
		require.Regexp(t, "^Illegal", textReport(t, log(answer, "null"), ReadOptions{}))
		question, _, _ := strings.Cut(textReport(t, log(answer, "3"), ReadOptions{}), "\n")
		require.Regexp(t, "^Unknown.*failed its comparison", question)
		ifSo, ifNot, _ := strings.Cut(question, "if so")
		require.Regexp(t, "^Illegal", textReport(t, log(answer, "3"), withAdvice(ifSo)))
		require.Regexp(t, "^Ok", textReport(t, log(answer, "3"), withAdvice(ifNot)))
	}
}

func TestNewValueIsNotTheAnswerOfACAS(t *testing.T) {
	const (
		rows   = "client,op,old,value,start,end,status,swapped 1,cas,,1,1,2,200,true 1,cas,7,"
		stream = "client,type,op,old,value,status,swapped 1,call,cas,,1 1,return,cas,,1,200,true "
	)
	requireReports(t, []answerCase{
		{rows + "false,3,4,200", "", "^Ok"},
		{rows + "true,3,4,200", "", "^Ok"},
		{stream + "1,call,cas,7,true 1,return,cas,7,true,200", "", "^Ok"},
	})
}

func TestWrittenDashIsACondition(t *testing.T) {
	const (
		header = "client,op,old,value,start,end "
		log    = header + "1,put,,-,1,2 1,put,,a,3,4 1,put,-,b,5,6"
	)
	requireReports(t, []answerCase{
		{log, "old=old", "^Illegal"},
		{log, "", "^Unknown.*--field old=old"},
		{header + "1,put,,-,1,2 1,put,-,b,5,6", "old=old", "^Ok"},
		{header + "1,put,-,a,1,2 1,del,-,-,3,4 1,get,-,,5,6", "old=old", "^Ok"},
		{header + "1,get,-,,1,2 1,put,-,a,3,4 1,put,a,-,5,6", "old=old", "^Unknown.*--map old:-=null"},
	})
	byPair := sequentialRows(`"op":"put","value":"x"`, `"op":"cas","value":["x","-"]`,
		`"op":"put","value":"a"`, `"op":"put","old":"-","value":"b"`)
	require.Regexp(t, "^Illegal", textReport(t, byPair, ReadOptions{Fields: "old=old"}))
}

func TestFalseWithoutAResponseIsNoSpellingOfNo(t *testing.T) {
	for status, want := range map[string]string{
		`,"status":null`: "^Illegal", `,"status":504`: "^Illegal", "": "^Illegal",
		`,"status":200`: "^Ok",
	} {
		log := sequentialRows(`"op":"put","value":1,"status":200`,
			`"op":"cas","old":1,"value":2,"status":200,"succeeded":true`,
			`"op":"cas","old":7,"value":8,"succeeded":false`+status,
			`"op":"cas","old":2,"value":3,"status":200`, `"op":"get","value":3,"status":200`)
		require.Regexp(t, want, textReport(t, log, ReadOptions{}), status)
	}
}

func TestBlankBesideAFencingTokenHasBothMeanings(t *testing.T) {
	const header = "client,op,start,end,status,result "
	requireReports(t, []answerCase{
		{header + "1,lock,1,2,200,17 2,lock,3,4,200, 1,unlock,5,6,200", "", "^Unknown.*result:=false"},
		// Two clients hold the lock, and a refusal returns the remaining lease.
		{header + "1,lock,1,2,200, 2,lock,3,4,200, 3,lock,5,6,200,2900", "", "^Unknown"},
		// The log omits the token 0.
		{header + "1,lock,1,2,200, 1,unlock,3,4,200 1,lock,5,6,200,1", "", "^Unknown"},
		{header + "1,lock,1,2,200,17 2,lock,3,4,200,18", "", "^Illegal"},
		// The result of a refusal names the holder.
		{header + "1,lock,1,2,ok, 2,lock,3,4,fail,1 1,unlock,5,6,ok", "", "^Ok"},
	})
}

// Two clients hold the lock, and the refusal of the third returns the remaining lease.
func TestLeaseInARefusalHidesNoSecondHolder(t *testing.T) {
	const (
		withStatus = " 1,lock,1,2,200, 2,lock,3,4,200, 3,lock,5,6,200,"
		bare       = " 1,lock,1,2, 2,lock,3,4, 3,lock,5,6,"
	)
	for _, column := range []string{"result", "output"} {
		for _, lease := range []string{"2900", "250", "250.0", "1"} { // Some look like a success.
			const want = "^Unknown.*log it as false"
			requireReports(t, []answerCase{
				{"client,op,start,end,status," + column + withStatus + lease, "", want},
				{"client,op,start,end," + column + bare + lease, "", want},
				{"client,op,start,end," + column + bare + lease + " 3,unlock,7,8,OK", "", want},
				{"client,op,start,end," + column + bare + lease + " 3,unlock,7,8, 4,lock,9,10,OK", "", want},
			})
		}
	}
}

func TestBlankBesideATokenWithoutAStatusHasThreeMeanings(t *testing.T) {
	const header = "client,op,start,end,result "
	requireReports(t, []answerCase{
		{header + "1,lock,1,2,17 2,lock,3,4,", "", "^Unknown.*:=true if so, .*:=false if each.*timeout"},
		{header + "1,lock,1,2, 1,unlock,3,4, 2,lock,5,6,17", "", "^Unknown.*:=false if so, .*:=true"},
		// The token 2900 shows that the column has more than statuses.
		{"client,op,start,end,output 1,lock,1,2,2900 2,lock,3,4, 1,unlock,5,6,200", "", "^Unknown"},
	})
}

func TestAdviceForALeaseGivesTheRightVerdict(t *testing.T) {
	const oneHolder = "client,op,start,end,status,result 1,lock,1,2,200, "
	requireReports(t, []answerCase{
		{oneHolder + "2,lock,3,4,200,2900 3,lock,5,6,200,2800", "", "(?s)^Illegal.*log it as false"},
		{oneHolder + "2,lock,3,4,200,false 3,lock,5,6,200,false", "", "^Ok"},
		{oneHolder + "2,lock,3,4,200, 3,lock,5,6,200,false", "", "^Illegal"},
	})
}

// The second client has no success, because the log spells that in another way.
func TestSpelledSuccessOfALockIsNoLease(t *testing.T) {
	const header = "client,op,start,end,result "
	requireReports(t, []answerCase{
		{header + "1,lock,1,2,true 2,lock,3,4,", "", `(?s)^Ok.*did nothing\.`},
		{header + "1,lock,1,2,OK 2,lock,3,4,", "", "^Ok"},
		{header + "1,lock,1,2,200 2,lock,3,4, 1,unlock,5,6,200", "", "^Ok"},
	})
}

func TestAdviceForAnOmittedValueMentionsZero(t *testing.T) {
	const put, get = `"op":"put","value":0`, `"op":"get"`
	for log, want := range map[string]string{
		sequentialRows(put, get): "^refused",
		sequentialRows(`"op":"put","value":1`, get+`,"value":1`, put, get): "^Unknown",
	} {
		report := textReport(t, log, ReadOptions{})
		require.Regexp(t, want+".*value:=null", report)
		require.Equal(t, strings.Count(report, "value:=null"), strings.Count(report, "omits 0"), report)
	}
}

// With --map status:=not-found the cas would fail its comparison.
func TestAdviceSparesOtherRowsWithTheSameBlank(t *testing.T) {
	log := sequentialRows(`"op":"get","value":null,"status":null`,
		`"op":"set","value":1,"status":"OK"`,
		`"op":"cas","old":1,"value":2,"swapped":true,"status":null`, `"op":"get","value":2,"status":"OK"`)
	report := textReport(t, log, ReadOptions{})
	require.Regexp(t, "(?s)^Ok.*Took 1 read", report)
	require.Regexp(t, "^Ok", textReport(t, log, withAdvice(report)))
}

func TestOkSaysThatNoCASHasAnAnswer(t *testing.T) {
	const log = "client,op,old,value,start,end,status,swapped 1,put,,1,1,2,200 1,cas,1,2,3,4,200"
	const want = "(?s)^Ok.*No cas has an answer, so 1 counted"
	requireReports(t, []answerCase{
		{log, "", want},
		{log + " 1,cas,7,8,5,6,,false", "", want}, // This may be a timeout.
	})
}
