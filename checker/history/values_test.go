package history_test

import (
	"database/sql"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/checker"
	"paxoscommit/checker/history"
)

// valueHistories are legal only if the value %[1]s equals the value %[2]s.
var valueHistories = map[string]string{
	"register": `{"process":0,"type":"invoke","f":"write","value":%[1]s}
{"process":0,"type":"ok","f":"write"}
{"process":0,"type":"invoke","f":"read"}
{"process":0,"type":"ok","f":"read","value":%[2]s}`,
	"register with a document": `{"process":0,"type":"invoke","f":"write","value":{"a":[%[1]s],"b":1}}
{"process":0,"type":"ok","f":"write"}
{"process":0,"type":"invoke","f":"read"}
{"process":0,"type":"ok","f":"read","value":{"b":1, "a":[%[2]s]}}`,
	"register in EDN": `{:process 0, :type :invoke, :f :write, :value %[1]s}
{:process 0, :type :ok, :f :write, :value %[1]s}
{:process 0, :type :invoke, :f :read, :value nil}
{:process 0, :type :ok, :f :read, :value %[2]s}`,
	"keys": `{"process":0,"type":"invoke","f":"read","key":%[2]s}
{"process":0,"type":"ok","f":"read","key":%[2]s,"value":null}
{"process":0,"type":"invoke","f":"write","key":%[1]s,"value":1}
{"process":0,"type":"ok","f":"write","key":%[1]s}
{"process":0,"type":"invoke","f":"read","key":%[2]s}
{"process":0,"type":"ok","f":"read","key":%[2]s,"value":1}`,
	"echo": `{"process":0,"type":"invoke","f":"echo","value":%[1]s}
{"process":0,"type":"ok","f":"echo","value":{"echo":%[2]s}}`,
}

// Python writes a byte that is not UTF-8 as an unpaired surrogate, and Go as U+FFFD.
func TestValuesAreEqualOnlyIfTheyAreEncodingsOfOneValue(t *testing.T) {
	for _, c := range []struct {
		a, b string
		want checker.Verdict
	}{
		{`"A\ufffd"`, `"a\ufffd"`, checker.Violated},
		{`"\udc80"`, `"\udc81"`, checker.Violated},
		{`"\ud800x"`, `"\ufffdx"`, checker.Violated},
		{`"\ud83d\ud83d\ude00"`, `"\ud83e\ud83d\ude00"`, checker.Violated},
		{`1700000000000000001`, `1700000000000000002`, checker.Violated},
		{`"A\ufffd"`, "\"A\ufffd\"", checker.Holds},
		{`"\u2028"`, "\"\u2028\"", checker.Holds},
		{`"\udc8a\u0041"`, `"\uDC8AA"`, checker.Holds},
		{`"\ud83d\ude00\udc80"`, "\"\U0001f600\\udc80\"", checker.Holds},
		{`"x\\ud83d\ude00"`, `"x\u005cud83d\ude00"`, checker.Holds},
	} {
		for name, format := range valueHistories {
			t.Run(fmt.Sprint(name, " ", c.a, " ", c.b), func(t *testing.T) {
				require.Equal(t, c.want, verdictOfText(t, fmt.Sprintf(format, c.a, c.b)))
			})
		}
	}
}

func TestAccountsMayDifferInAnUnpairedSurrogate(t *testing.T) {
	for first, want := range map[int]checker.Verdict{4: checker.Holds, 5: checker.Violated} {
		require.Equal(t, want, verdictOfText(t, fmt.Sprintf(`
{"process":0,"type":"ok","f":"open","value":{"\udc80":5,"\udc81":5}}
{"process":0,"type":"invoke","f":"transfer","value":{"from":"\udc80","to":"\udc81","amount":1}}
{"process":0,"type":"ok","f":"transfer"}
{"process":0,"type":"invoke","f":"read"}
{"process":0,"type":"ok","f":"read","value":{"\udc80":%d,"\udc81":6}}`, first)))
	}
}

func TestWrittenKeysKeepBytesThatAreNotUTF8(t *testing.T) {
	var written strings.Builder
	require.NoError(t, history.WriteJSON(&written, []history.Event{
		{Type: history.Invoke, F: "read", Key: "\x81"},
		{Type: history.OK, F: "read", Key: "\x81", Value: []byte("null")},
		{Type: history.Invoke, F: "write", Key: "\x80", Value: []byte("1")},
		{Type: history.OK, F: "write", Key: "\x80"},
		{Type: history.Invoke, F: "read", Key: "\x81"},
		{Type: history.OK, F: "read", Key: "\x81", Value: []byte("1")},
	}))
	require.Equal(t, checker.Violated, verdictOfText(t, written.String()))
}

func verdictOfText(t *testing.T, text string) checker.Verdict {
	t.Helper()
	h, err := history.Read(0, strings.NewReader(text))
	require.NoError(t, err)
	result, err := h.Check(history.DefaultBudget)
	require.NoError(t, err)
	return result.Verdict
}

func TestCompletionMustRepeatEveryDigitOfALongInteger(t *testing.T) {
	const write = `{"process":0,"type":"invoke","f":"write","value":%s}
{"process":0,"type":"ok","f":"write","value":%s}`
	_, err := history.Read(0, strings.NewReader(
		fmt.Sprintf(write, "1700000000000000001", "1700000000000000002")))
	require.ErrorContains(t, err, "must repeat the value of line 1")
	_, err = history.Read(0, strings.NewReader(fmt.Sprintf(write, "1200", "1.2e3")))
	require.NoError(t, err)
}

// Binary keys and values, such as UUIDs, differ in bytes that are not UTF-8.
func TestRecordedBytesKeepTheirDifferences(t *testing.T) {
	record := func(steps ...func(*history.RecordedTxn)) error {
		var rec history.TxnRecorder
		for _, step := range steps {
			txn := rec.Begin()
			step(txn)
			txn.End(history.OK)
		}
		return rec.Check(history.StrictSerializable)
	}
	write := func(key string, v any) func(*history.RecordedTxn) {
		return func(txn *history.RecordedTxn) { txn.Write(key, v) }
	}
	add := func(v any) func(*history.RecordedTxn) {
		return func(txn *history.RecordedTxn) { txn.Append("x", v) }
	}
	read := func(key string, v any) func(*history.RecordedTxn) {
		return func(txn *history.RecordedTxn) { txn.Read(key, v) }
	}
	old, next := []byte{0x80}, []byte{0x81}
	require.NoError(t, record(write("\x80", 1), write("\x81", 2), read("\x80", 1)))
	nullable := sql.Null[[]byte]{V: next, Valid: true}
	for _, saw := range []any{next, &next, "\x81", sql.RawBytes(next), nullable} {
		require.NoError(t, record(write("x", old), write("x", next), read("x", saw)), "%T", saw)
	}
	for _, saw := range []any{[][]byte{old, next}, []string{"\x80", "\x81"}, []any{old, "\x81"}} {
		require.NoError(t, record(add(old), add(next), read("x", saw)), "%T", saw)
	}
	for _, err := range []error{
		record(write("x", old), write("x", next), read("x", old)),
		record(add(old), add(next), read("x", [][]byte{next, old})),
	} {
		var failure *history.Failure
		require.ErrorAs(t, err, &failure)
		require.Equal(t, checker.Violated, failure.Verdict)
	}
}
