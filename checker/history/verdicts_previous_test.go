package history_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/checker/history"
	"paxoscommit/checker/history/internal/lab"
)

func TestColumnOfPreviousValuesMayHoldOutcomes(t *testing.T) {
	previous := fieldFlag("previous=result")
	const newKey = "del,,b,5,6;put,c,not-found,7,8;get,,c,9,10"
	mapped := func(value string) history.ReadOptions {
		return history.ReadOptions{Fields: previous.Fields, Map: "result:" + value + "=" + value}
	}
	requireLogVerdicts(t, "op,value,result,start,end,old;put,a,,1,2;put,b,a,3,4;", []logCase{
		{"cas,c,false,5,6,a;get,,b,7,8", previous, "^Ok"},
		{"cas,c,false,5,6,a;get,,c,7,8", previous, "^Illegal"},
		{"put,c,timeout,5,6;get,,b,7,8", previous, "^Unknown.*--map result:timeout=OUTCOME"},
		{"put,c,timeout,5,6;get,,b,7,8", mapped("timeout"), "^Ok"},
		{"cas,c,mismatch,5,6,a;get,,b,7,8", previous, "^Unknown.*--map result:mismatch=OUTCOME"},
		{"cas,c,mismatch,5,6,a;get,,b,7,8", mapped("mismatch"), "^Ok"},
		{"del,,b,5,6;del,,not-found,7,8;get,,,9,10", mapped("not-found"), "^Ok"},
		{"del,,not-found,7,8;get,,,9,10", mapped("not-found"), "^Illegal"},
		{"put,failed,b,5,6;put,c,failed,7,8;get,,c,9,10", previous, "^Ok"},
		{newKey, previous, "^Unknown.*map it to null"},
		{newKey, history.ReadOptions{Fields: previous.Fields, Map: "result:not-found=null"}, "^Ok"},
		{"put,c,not-found,7,8;get,,b,9,10", mapped("not-found"), "^Ok"},
		{"put,c,not-found,7,8;get,,c,9,10", mapped("not-found"), "^Illegal"},
	})
}

// A text that no operation wrote may be an error. That excuses its own write, and no other.
func TestUnwrittenPreviousValueMayBeAnError(t *testing.T) {
	previous := fieldFlag("previous=result")
	for _, text := range []string{"i/o timeout", "connection reset", "ERR busy", "503"} {
		row := "put,c," + text + ",5,6;"
		mapped := history.ReadOptions{Fields: previous.Fields, Map: "result:" + text + "=timeout"}
		requireLogVerdicts(t, "op,value,result,start,end;put,a,,1,2;put,b,a,3,4;", []logCase{
			{row + "get,,b,7,8", previous, "^Unknown.*result:" + text + "=OUTCOME"},
			{row + "get,,b,7,8", mapped, "^Ok"},
			{row + "get,,a,7,8", previous, "^Illegal"},
		})
	}
	for _, code := range []string{"503", "7", "-1"} {
		row := "put,3," + code + ",5,6;"
		mapped := history.ReadOptions{Fields: previous.Fields, Map: "result:" + code + "=fail"}
		requireLogVerdicts(t, "op,value,result,start,end;put,1,,1,2;put,2,1,3,4;", []logCase{
			{row + "get,,2,7,8", previous, "^Unknown.*result:" + code + "=OUTCOME"},
			{row + "get,,2,7,8", mapped, "^Ok"},
			{row + "get,,3,7,8", mapped, "^Illegal"},
			{row + "get,,1,7,8", previous, "^Illegal"},
		})
		requireLogVerdicts(t, "op,value,result,status,start,end;put,1,,ok,1,2;", []logCase{
			{"put,2,1,ok,3,4;put,3," + code + ",ok,5,6;get,,3,ok,7,8", previous, "^Illegal"},
		})
	}
	requireLogVerdicts(t, "op,value,result,start,end;", []logCase{
		{"put,b,ERR busy,1,2;get,,,3,4", previous, "^Unknown.*ERR busy=OUTCOME"},
		{"put,5,0,1,2;put,6,0,3,4;get,,6,5,6", previous, "^Illegal"},
	})
	requireLogVerdicts(t, "op,value,prev,start,end;put,a,,1,2;put,b,a,3,4;", []logCase{
		{"put,c,garbage,5,6;get,b,,7,8", noFlags(), "^Illegal"},
	})
}

func TestStoredValueMaySpellAMappedOutcome(t *testing.T) {
	mapped := history.ReadOptions{Fields: "previous=result", Map: "result:BUSY=fail"}
	confirmed := history.ReadOptions{Fields: mapped.Fields, Map: mapped.Map + ",result:fail=fail"}
	const asks = "^Unknown.*confirm with --map result:fail=fail"
	requireLogVerdicts(t, "op,value,result,start,end;put,a,,1,2;put,fail,a,3,4;", []logCase{
		{"put,b,fail,5,6;put,c,BUSY,7,8;get,,b,9,10", mapped, asks},
		{"get,,fail,5,6;put,c,BUSY,7,8;get,,a,9,10", mapped, asks},
		{"put,b,fail,5,6;put,c,BUSY,7,8;get,,b,9,10", confirmed, "^Illegal"},
		{"del,,BUSY,5,6;put,c,BUSY,7,8;get,,c,9,10", mapped, "^Illegal"},
	})
	requireLogVerdicts(t, "op,value,result,start,end;put,a,,1,2;put,b,a,3,4;", []logCase{
		{"put,c,BUSY,5,6;get,,a,7,8;put,x,fail,9,10", mapped, "^Illegal"},
		{"put,c,BUSY,5,6;get,,b,7,8;put,x,fail,9,10", mapped, "^Ok"},
	})
}

// The doubt about a cas excuses what its failure would explain, and no other violation.
func TestDoubtfulCasHidesNoStaleRead(t *testing.T) {
	const header = "op,key,value,prev,start,end,old;put,x,a,,1,2;put,x,b,a,3,4;cas,x,c,b,5,6,a;"
	requireLogVerdicts(t, header, []logCase{
		{"put,y,d,,7,8;put,y,e,d,9,10;get,y,e,,11,12", noFlags(), "^Unknown.*swapped"},
		{"put,y,d,,7,8;put,y,e,d,9,10;get,y,d,,11,12", noFlags(), "^Illegal"},
		{"get,x,a,,7,8", noFlags(), "^Illegal"},
	})
}

func TestCasThatOnlyReturnsWhatItFound(t *testing.T) {
	const asks = "^Unknown.*the cas of line 4 succeeded.*swapped"
	previous := fieldFlag("previous=result")
	requireLogVerdicts(t, "op,value,prev,start,end,old,swapped;put,a,,1,2;put,b,a,3,4;", []logCase{
		{"cas,c,b,5,6,a,false;get,b,,7,8", noFlags(), "^Ok"},
		{"cas,c,b,5,6,a,true;get,c,,7,8", noFlags(), "^Illegal"},
	})
	requireLogVerdicts(t, "op,value,prev,start,end,old;put,a,,1,2;put,b,a,3,4;", []logCase{
		{"cas,c,b,5,6,a;get,b,,7,8", noFlags(), asks},
		{"cas,c,a,5,6,b;get,c,,7,8", noFlags(), asks},
		{"cas,c,b,5,6,b;get,c,,7,8", noFlags(), "^Ok"},
		{"cas,c,b,5,6,b;get,b,,7,8", noFlags(), "^Illegal"},
	})
	requireLogVerdicts(t, "op,value,result,start,end,old,status;put,a,,1,2,,200;put,b,a,3,4,,200;",
		[]logCase{
			{"cas,c,0,5,6,a,200;get,,b,7,8,,200", previous, asks},
			{"cas,c,no,5,6,a,200;get,,b,7,8,,200", previous, asks},
			{"cas,c,mismatch,5,6,a,200;get,,b,7,8,,200", previous, asks},
		})
}

func TestCasThatFoundNothingIsNoSuccess(t *testing.T) {
	for old, want := range map[string]string{`"a"`: "^Unknown.*swapped", "null": "^Illegal"} {
		log := lab.InSequence(`"op":"put","value":"a","prev":null`, `"op":"delete","prev":"a"`,
			`"op":"cas","value":"c","prev":null,"old":`+old, `"op":"get","value":null`)
		require.Regexp(t, want, lab.TextReport(t, log, noFlags()), log)
	}
}

// In a register of booleans, the previous value of a cas is not its answer.
func TestCasFindsABoolean(t *testing.T) {
	previous := fieldFlag("previous=result")
	requireLogVerdicts(t, "op,value,result,start,end,old,swapped;", []logCase{
		{"put,false,,1,2;cas,true,false,3,4,false,true;get,,true,5,6", previous, "^Ok"},
		{"put,true,,1,2;cas,true,false,3,4,false,true;get,,true,5,6", previous, "^Illegal"},
		{"put,true,,1,2;cas,true,true,3,4,false,false;get,,true,5,6", previous, "^Ok"},
	})
	requireLogVerdicts(t, "op,value,result,start,end,old;", []logCase{
		{"put,false,,1,2;cas,true,false,3,4,false;get,,true,5,6", previous, "^Unknown"},
		{"put,true,,1,2;cas,true,false,3,4,false;get,,true,5,6", previous, "^Unknown"},
		{"put,true,,1,2;cas,false,true,3,4,true;get,,false,5,6", previous, "^Ok"},
		{"put,true,,1,2;cas,false,true,3,4,true;get,,true,5,6", previous, "^Illegal"},
		{"put,true,,1,2;cas,true,true,3,4,false;get,,true,5,6", previous, "^Unknown"},
	})
}

func TestCasWithBlankPreviousValueMayHaveFailed(t *testing.T) {
	const asks = "^Unknown.*the cas of line 4 succeeded.*--map swapped:=true"
	const head = "op,old,value,prev,start,end,status;put,,a,,1,2,ok;del,,,a,3,4,ok;cas,a,c,,5,6,ok;"
	confirmed := history.ReadOptions{Map: "swapped:=true"}
	requireLogVerdicts(t, head, []logCase{
		{"get,,,,7,8,ok", noFlags(), asks},
		{"get,,,,7,8,ok", fieldFlag("previous=prev"), asks},
		{"get,,,,7,8,ok", confirmed, "^Illegal"},
		{"get,,a,,7,8,ok", noFlags(), "^Illegal"},
	})
	// Here the status is the answer, and only a failed cas returns what it found.
	requireLogVerdicts(t, "op,old,value,prev,start,end,status;put,,a,,1,2,ok;", []logCase{
		{"cas,a,b,,3,4,ok;cas,a,c,b,5,6,fail;get,,b,,7,8,ok", noFlags(), "^Ok"},
		{"cas,a,b,,3,4,ok;cas,a,c,b,5,6,fail;get,,a,,7,8,ok", noFlags(), "^Illegal"},
		{"cas,a,b,,3,4,ok;get,,b,,7,8,ok", confirmed, "^Ok"},
	})
}

func TestCasThatOmitsFalseIsNotTakenForSuccess(t *testing.T) {
	const head = "op,old,value,prev,start,end,swapped;put,,a,,1,2;cas,a,b,,3,4,true;"
	requireLogVerdicts(t, head, []logCase{
		{"cas,a,c,b,5,6;get,,b,,7,8", noFlags(), "^Ok"},
		{"cas,a,c,,5,6;get,,b,,7,8", noFlags(), "^Ok"},
		{"cas,a,c,b,5,6;get,,c,,7,8", noFlags(), "^Illegal"},
	})
}

func TestColumnOfPreviousValuesMayAnswerACas(t *testing.T) {
	previous := fieldFlag("previous=result")
	with := func(meaning string) history.ReadOptions {
		return history.ReadOptions{Fields: previous.Fields, Map: "result:" + meaning}
	}
	requireLogVerdicts(t, "op,old,value,result,start,end;put,,a,,1,2;put,,b,a,3,4;", []logCase{
		{"cas,b,c,true,5,6;cas,b,d,false,7,8;get,,,c,9,10", previous, "^Ok"},
		{"cas,b,c,true,5,6;cas,b,d,false,7,8;get,,,b,9,10", previous, "^Illegal"},
		{"cas,b,c,b,5,6;cas,b,d,false,7,8;get,,,c,9,10", with("=true"), "^Ok"},
		{"cas,b,c,b,5,6;cas,b,d,false,7,8;get,,,b,9,10", with("=true"), "^Illegal"},
		{"cas,a,c,b,5,6;del,,,b,7,8;cas,b,d,NOKEY,9,10", with("NOKEY=not-found"), "^Unknown"},
		{"cas,b,c,ERR busy,5,6;get,,,b,7,8", previous, "^Unknown.*--map if that value is an error"},
		{"cas,b,c,ERR busy,5,6;get,,,b,7,8", with("ERR busy=fail"), "^Ok"},
	})
}

// A status may only say whether the request was served.
func TestRefusedCasAnswersNoOther(t *testing.T) {
	const head = "op,value,prev,start,end,old,status;put,a,,1,2,,ok;put,b,a,3,4,,ok;" +
		"cas,c,b,5,6,a,ok;get,b,,7,8,,ok;"
	requireLogVerdicts(t, head, []logCase{
		{"cas,d,,9,10,b,fail", noFlags(), "^Unknown.*the cas of line 4 succeeded"},
		{"cas,d,b,9,10,a,mismatch", noFlags(), "^Illegal"},
	})
}

func TestMappedFailureOfCasAnswersNoOther(t *testing.T) {
	const asks = "^Unknown.*the cas of line 5 succeeded"
	for _, meanings := range []string{"", ",result:=false", ",result:=true"} {
		o := history.ReadOptions{Fields: "previous=result", Map: "result:503=fail" + meanings}
		requireLogVerdicts(t, "op,value,result,start,end,old;put,1,,1,2;cas,2,503,3,4,1;", []logCase{
			{"cas,3,1,5,6,1;cas,4,3,7,8,1;get,,3,9,10", o, asks},
			{"put,5,1,5,6;cas,3,1,7,8,5;get,,3,9,10", o, asks},
			{"cas,3,1,5,6,1;get,,3,9,10", o, "^Ok"},
			{"cas,3,1,5,6,1;get,,1,9,10", o, "^Illegal"},
		})
	}
}

func TestPreviousValueMayStandForNull(t *testing.T) {
	const head = "op,value,prev,start,end;put,a,,1,2;put,b,a,3,4;"
	mapped := history.ReadOptions{Fields: "previous=prev", Map: "prev:-1=null"}
	requireLogVerdicts(t, head, []logCase{
		{"del,,b,5,6;put,c,-1,7,8;get,c,,9,10", noFlags(), "^Unknown.*--map prev:-1=null"},
		{"del,,b,5,6;put,c,-1,7,8;get,c,,9,10", mapped, "^Ok"},
		{"put,c,-1,7,8;get,c,,9,10", mapped, "^Illegal"},
	})
}
