package history_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/checker/history"
	"paxoscommit/checker/history/internal/lab"
)

// A logCase is a CSV log whose rows are separated by semicolons, and a pattern for its report.
type logCase struct {
	rows    string
	options history.ReadOptions
	want    string
}

// requireLogVerdicts checks each case, with head before its rows.
func requireLogVerdicts(t *testing.T, head string, cases []logCase) {
	t.Helper()
	for _, tt := range cases {
		log := strings.ReplaceAll(head+tt.rows, ";", "\n") + "\n"
		require.Regexp(t, tt.want, reportOnLog(t, log, tt.options), "%+v\n%s", tt.options, log)
	}
}

func reportOnLog(t *testing.T, log string, o history.ReadOptions) string {
	t.Helper()
	h, err := history.ReadWith(strings.NewReader(log), o)
	if err != nil {
		return "refused: " + err.Error()
	}
	r, err := h.Check(history.DefaultBudget)
	require.NoError(t, err)
	var out strings.Builder
	require.NoError(t, h.Report(r).WriteText(&out))
	return out.String()
}

func noFlags() history.ReadOptions              { return history.ReadOptions{} }
func fieldFlag(list string) history.ReadOptions { return history.ReadOptions{Fields: list} }
func mapFlag(list string) history.ReadOptions   { return history.ReadOptions{Map: list} }

func TestVagueErrorHidesNoAnswer(t *testing.T) {
	for column, text := range map[string]string{"error": "not found", "code": "404"} {
		head := "op,value,start,end,status," + column + ";put,1,10,20,ok;get,1,30,40,ok;"
		correct, faulty := "get,,1,2,error,"+text, "get,,50,60,error,"+text
		if column == "code" {
			head = strings.ReplaceAll(head, "ok", "ok,200")
		}
		flag := mapFlag(column + ":" + text + "=not-found")
		requireLogVerdicts(t, head, []logCase{
			{correct, noFlags(), "^Ok"},
			{correct, flag, "^Ok"},
			{faulty, noFlags(), "^Unknown.*" + text + "=OUTCOME"},
			{faulty, flag, "^Illegal"},
			{"get,,50,60,UNKNOWN," + text, noFlags(), "^Unknown"},
			{"get,,50,60,500 Internal Server Error," + text, flag, "^Illegal"},
			{"get,,50,60,timeout," + text, noFlags(), "^Ok"},
		})
	}
	const head = "op,value,start,end,status,error,old;put,1,1,2,ok;get,1,3,4,ok;"
	requireLogVerdicts(t, head, []logCase{
		{"cas,2,5,6,error,mismatch,7", noFlags(), "^Ok"},
		{"cas,2,5,6,error,mismatch,1", noFlags(), "^Unknown"},
		{"cas,2,5,6,error,mismatch,1", mapFlag("error:mismatch=mismatch"), "^Illegal"},
		{"get,,5,6,UNKNOWN,rpc error: code = Unknown desc = key not found", noFlags(), "^Unknown"},
		{"put,2,5,6,unknown,E_WAIT;get,,7,8,unknown,E_WAIT;get,2,9,10,ok", noFlags(), "^Ok"},
		{"get,,5,6,500 Internal Server Error,redis: nil", noFlags(), "^Unknown"},
		{"get,,5,6,error,redis: nil", mapFlag("error:redis: nil=not-found"), "^Illegal"},
	})
}

func TestFailureWithAGatewayTimeoutMayTakeEffect(t *testing.T) {
	requireLogVerdicts(t, "op,value,start,end,status,code;put,1,1,2,ok,200;", []logCase{
		{"put,2,3,4,failed,504;get,1,5,6,ok,200", noFlags(), "^Ok"},
		{"put,2,3,4,failed,504;get,2,5,6,ok,200", noFlags(), "^Unknown"},
		{"put,2,3,4,failed,504;get,2,5,6,ok,200", mapFlag("code:504=timeout"), "^Ok"},
		{"put,2,3,4,failed,HTTP/1.1 502 Bad Gateway;get,2,5,6,ok,200", noFlags(), "^Unknown"},
		{"put,2,3,4,failed,499;get,2,5,6,ok,200", noFlags(), "^Unknown"},
		{"put,2,3,4,failed,504;get,2,5,6,ok,200", fieldFlag("error=code"), "^Unknown"},
		{"put,2,3,4,failed,400;get,2,5,6,ok,200", noFlags(), "^Illegal"},
	})
	const head = "process,type,f,value,status;0,invoke,write,1;0,ok,write,1,200;0,invoke,write,2;"
	requireLogVerdicts(t, head, []logCase{
		{"0,fail,write,2,504;1,invoke,read;1,ok,read,1,200", noFlags(), "^Ok"},
		{"0,fail,write,2,504;1,invoke,read;1,ok,read,2,200", noFlags(), "^Unknown"},
		{"0,fail,write,2,400;1,invoke,read;1,ok,read,2,200", noFlags(), "^Illegal"},
	})
}

// Where some writes return the previous value, so does one that returns nothing, or its own value.
func TestQuietReplyOfWriteIsChecked(t *testing.T) {
	for _, column := range []string{"result", "reply", "output"} {
		head := "op,value," + column + ",start,end;set,x,,1,2;set,y,x,3,4;"
		flag := "previous=" + column
		requireLogVerdicts(t, head, []logCase{
			{"set,z,y,5,6;set,z,z,7,8;get,,z,9,10", noFlags(), "^Ok"},
			{"del,,y,5,6;set,z,,7,8;get,,z,9,10", noFlags(), "^Ok"},
			{"set,z,,5,6;get,,z,7,8", noFlags(), "^Unknown.*--field " + flag},
			{"set,z,z,5,6;get,,z,7,8", noFlags(), "^Unknown.*--field " + flag},
			{"set,z,,5,6;get,,z,7,8", fieldFlag(flag), "^Illegal"},
			{"set,z,z,5,6;get,,z,7,8", fieldFlag(flag), "^Illegal"},
		})
		requireLogVerdicts(t, "op,value,"+column+",start,end;", []logCase{
			{"set,1,1,1,2;set,2,1,3,4;set,3,1,5,6;get,,3,7,8", noFlags(), "^Ok"},
			{"set,1,,1,2;set,2,1,3,4;set,3,,5,6;get,,3,7,8", noFlags(), "^Unknown.*--field " + flag},
		})
	}
}

// As in Redis, one column has the value of GET, the old value of SET, and the count of DEL.
func TestOneColumnHoldsPreviousValuesAndCounts(t *testing.T) {
	const head = "op,value,result,start,end;set,x,,1,2;set,y,x,3,4;"
	const correct = "set,z,y,5,6;get,,z,7,8;del,,1,9,10;del,,0,11,12"
	stale := strings.Replace(correct, "z,y", "z,x", 1)
	twice := strings.Replace(correct, ",0,", ",1,", 1)
	cases := []logCase{
		{correct, noFlags(), "^Ok"},
		{correct, fieldFlag("changed=result"), "^Ok"},
		{stale, noFlags(), "^Unknown.*previous=result,changed=result.*ack=result,changed=result"},
		{stale, fieldFlag("changed=result"), "^Unknown.*--field previous=result"},
		{stale, fieldFlag("changed=result,ack=result"), "^Ok"},
	}
	for _, both := range []string{"previous=result,changed=result", "changed=result,previous=result"} {
		cases = append(cases,
			logCase{correct, fieldFlag(both), "(?s)^Ok.*result as result and changed and previous"},
			logCase{stale, fieldFlag(both), `(?s)^Illegal.*expected "y", observed "x"`},
			logCase{twice, fieldFlag(both), "(?s)^Illegal.*expected null, observed another value"})
	}
	requireLogVerdicts(t, head, cases)
	_, err := history.ReadWith(strings.NewReader(""), fieldFlag("previous=result,ack=result"))
	require.ErrorContains(t, err, "the roles previous and ack")
}

func TestObjectInOutputIsNotReadAsNull(t *testing.T) {
	for _, object := range []string{
		`{"a":3}`, `{"id":3}`, `{"version":3}`, `{"a":{"b":3}}`, `{}`, `{"a":null}`, `{"key":"k"}`,
	} {
		put := `"op":"put","status":"ok","value":` + object
		get := `"op":"get","status":"ok","value":null,"output":` + object
		for want, log := range map[string]string{
			"^Ok":      lab.InSequence(put, get),
			"^Illegal": lab.InSequence(put, `"op":"delete","status":"ok"`, get),
		} {
			require.Regexp(t, "^Unknown.*result=output", lab.TextReport(t, log, noFlags()), log)
			require.Regexp(t, want, lab.TextReport(t, log, fieldFlag("result=output")), log)
		}
	}
	for _, filler := range []string{`"value":null,"found":true`, `"value":0`} {
		log := lab.InSequence(`"op":"put","value":{"a":3},"output":{"a":3}`,
			`"op":"get","output":{"a":3},`+filler)
		require.Regexp(t, "^Unknown.*result=output", lab.TextReport(t, log, noFlags()), log)
	}
	const region = `,"response":{"region":"eu"}`
	put, get := `"op":"put","value":1`+region, `"op":"get","value":`
	for log, want := range map[string]string{
		lab.InSequence(get+"null"+region, put, get+"1"+region): "^Ok",
		lab.InSequence(put, get+"1"+region, get+"null"+region): "^Illegal",
	} {
		require.Regexp(t, want, lab.TextReport(t, log, noFlags()), log)
	}
	lost := lab.InSequence(put, get+"null"+region)
	require.Regexp(t, "^Illegal", lab.TextReport(t, lost, fieldFlag("output=response")))
}

func TestOmittedReplyOfDeleteIsChecked(t *testing.T) {
	for column, reply := range map[string]string{"changed": "true", "previous": "5"} {
		head := "op,value,start,end," + column + ";get,,1,2;put,5,3,4;get,5,5,6;delete,,7,8," + reply
		const correct, faulty = ";delete,,11,12", ";put,6,9,10;delete,,11,12"
		flag := column + "=" + column
		requireLogVerdicts(t, head, []logCase{
			{correct, noFlags(), "^Ok"},
			{correct, fieldFlag(flag), "^Ok"},
			{faulty, noFlags(), "^Unknown.*--field " + flag},
			{faulty, fieldFlag(flag), "^Illegal"},
		})
	}
	const head = "op,value,start,end,previous;put,a,1,2;put,b,3,4,a;get,b,5,6;delete,,7,8"
	requireLogVerdicts(t, head, []logCase{
		{",b", noFlags(), "^Ok"},
		{"", noFlags(), "^Unknown.*if a blank means null or no"},
		{"", fieldFlag("previous=previous"), "^Illegal"},
	})
}

func TestChangedIsReadInAnySpelling(t *testing.T) {
	const head = "op,value,start,end,deleted;put,1,1,2;get,1,3,4;"
	for yes, no := range map[string]string{"1.0": "0.0", "yes": "no", "Y": "N", "2": "not found"} {
		requireLogVerdicts(t, head, []logCase{
			{"delete,,5,6," + yes + ";delete,,7,8," + no, noFlags(), "^Ok"},
			{"delete,,5,6," + no, noFlags(), "^Illegal"},
			{"delete,,5,6," + yes + ";delete,,7,8," + yes, noFlags(), "^Illegal"},
		})
	}
	requireLogVerdicts(t, head, []logCase{
		{"delete,,5,6,gone", noFlags(), "^refused.*--field ack=deleted"},
		{"delete,,5,6,gone", fieldFlag("ack=deleted"), "^Ok"},
	})
}

func TestNameAloneMakesNoOtherColumnAReply(t *testing.T) {
	requireLogVerdicts(t, "op,value,start,end,replaced;put,5,1,2,0;put,6,3,4,1;", []logCase{
		{"get,6,5,6", noFlags(), `^Unknown.*Ok if "replaced"`},
		{"get,6,5,6", fieldFlag("replaced=-"), "^Ok"},
		{"get,5,5,6", fieldFlag("replaced=-"), "^Illegal"},
	})
	requireLogVerdicts(t, "op,value,start,end,changed;put,1,1,2,true;", []logCase{
		{"put,2,3,4,false;get,1,5,6", noFlags(), `^Unknown.*Illegal if "changed"`},
		{"put,2,3,4,false;get,2,5,6", noFlags(), `^Unknown.*Ok if "changed"`},
		{"put,2,3,4,true;get,2,5,6", noFlags(), "^Ok"},
		{"put,2,3,4,true;get,1,5,6", noFlags(), "^Illegal"},
	})
}

func TestOnlyOneDeleteRemovesValueOfEarlierRun(t *testing.T) {
	const head = "client,op,value,start,end,deleted;1,put,1,30,40;1,get,1,50,60;1,delete,,10,20,1;"
	requireLogVerdicts(t, head, []logCase{
		{"2,delete,,11,21,0", noFlags(), "^Ok"},
		{"2,delete,,11,21,1;3,put,2,9,22", noFlags(), "^Ok"},
		{"2,delete,,11,21,1", noFlags(), "^Unknown.*--initial"},
		{"2,delete,,11,21,1;3,put,2,9,22;4,delete,,12,23,1", noFlags(), "^Unknown.*--initial"},
		{"2,delete,,11,21,1", history.ReadOptions{Initial: "7"}, "^Illegal"},
	})
}

func TestNameOfKeyInErrorIsNoTimeout(t *testing.T) {
	for _, key := range []string{"connections", "session_timeout", "users"} {
		head := strings.ReplaceAll("op,key,value,start,end,error;put,K,1,3,4;get,K,1,5,6;", "K", key)
		for _, text := range []string{"key " + key + " not found", "no entry for " + key} {
			requireLogVerdicts(t, head+"get,"+key, []logCase{
				{",,1,2," + text, noFlags(), "^Ok"},
				{",,7,8," + text, noFlags(), "^Unknown"},
				{",,7,8," + text, mapFlag("error:" + text + "=not-found"), "^Illegal"},
				{",,7,8,get " + key + ": i/o timeout", noFlags(), "^Ok"},
			})
		}
	}
}

func TestFailureThatMayHaveTakenEffectProvesNoViolation(t *testing.T) {
	for failure, cell := range map[string]string{
		"put,2,3,4,failed,,connection reset by peer": "error:connection reset by peer",
		"put,2,3,4,failed,,context canceled":         "error:context canceled",
		"cas,2,3,4,failure,1":                        "status:failure",
		"cas,2,3,4,409,1":                            "status:409",
		"cas,2,3,4,ok,1,,true":                       "failed:true",
	} {
		head := "op,value,start,end,status,old,error,failed;put,1,1,2,ok;" + failure
		requireLogVerdicts(t, head, []logCase{
			{";get,2,5,6,ok", noFlags(), "^Unknown.*" + cell + "=OUTCOME"},
			{";get,2,5,6,ok;get,1,7,8,ok", noFlags(), "^Illegal"},
			{";get,1,5,6,ok", mapFlag(cell + "=fail"), "^Ok"},
			{";get,2,5,6,ok", mapFlag(cell + "=fail"), "^Illegal"},
			{";get,2,5,6,ok", mapFlag(cell + "=timeout"), "^Ok"},
		})
	}
}

// In milliseconds, each read overlaps a write. In microseconds, it follows that write.
func TestPassHoldsInFinerUnitsOfDuration(t *testing.T) {
	rows := func(lag int) string {
		var log strings.Builder
		for i := 1; i <= 30; i++ {
			fmt.Fprintf(&log, ";w,put,%d,%d,700;r,get,%d,%d,600", i, 1000*i, max(i-lag, 1), 1000*i+200)
		}
		return log.String()
	}
	requireLogVerdicts(t, "client,op,value,start_ms,latency", []logCase{
		{rows(0), noFlags(), "^Ok"},
		{rows(1), noFlags(), "^Unknown.*--field duration_ms=latency"},
		{rows(1), fieldFlag("duration_ms=latency"), "^Ok"},
		{rows(1), fieldFlag("duration_us=latency"), "^Illegal"},
		{rows(2), noFlags(), "^Illegal"},
	})
}

func TestWrittenZeroMayStandForMissingKey(t *testing.T) {
	for _, zero := range []string{"0", "false"} {
		head := "op,value,start,end;put," + zero + ",1,2;put,5,3,4;get,5,5,6;delete,,9,10;"
		requireLogVerdicts(t, head, []logCase{
			{"get," + zero + ",11,12", noFlags(), "^Unknown.*missing key"},
			{"get,,11,12", noFlags(), "^Ok"},
			{"get," + zero + ",7,8", noFlags(), "^Illegal"},
			{"get,,11,12;get," + zero + ",13,14", noFlags(), "^Illegal"},
			{"get," + zero + ",11,12;get,5,13,14", noFlags(), "^Illegal"},
		})
	}
}

func TestAdviceForValuesInUnknownColumnWorks(t *testing.T) {
	requireLogVerdicts(t, "method,body,start,end,status;PUT,a,1,2,204;PUT,b,3,4,204;", []logCase{
		{"GET,b,5,6,200", noFlags(), `^refused.*"body".: pass --field value=COLUMN`},
		{"GET,b,5,6,200", fieldFlag("value=body"), "^Ok"},
		{"GET,a,5,6,200", fieldFlag("value=body"), "^Illegal"},
	})
}

func TestAdviceNamesFailureOfCounterexampleAmongMany(t *testing.T) {
	var head strings.Builder
	head.WriteString("op,key,value,start,end,error")
	for i := range 40 {
		fmt.Fprintf(&head, ";get,k%[1]d,,1,2,no k%[1]d;put,k%[1]d,1,3,4;get,k%[1]d,1,5,6", i)
	}
	requireLogVerdicts(t, head.String(), []logCase{
		{"", noFlags(), "^Ok"},
		{";get,k39,,7,8,no k39", noFlags(), "^Unknown.*--map 'error:no k39=OUTCOME'"},
		{";get,k39,,7,8,no k39", mapFlag("error:no k39=not-found"), "^Illegal"},
	})
}
