package history_test

import (
	"errors"
	"fmt"
	"log"
	"strings"

	"paxoscommit/checker/history"
)

func ExampleReadWith() {
	table := strings.NewReader(`who,op,value,sent,answered
a,put,1,10,15
a,put,2,20,25
b,get,1,30,35
`)
	h, err := history.ReadWith(table, history.ReadOptions{
		Fields: "process=who,start=sent,end=answered",
	})
	if err != nil {
		log.Fatal(err)
	}
	result, err := h.Check(history.DefaultBudget)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(result.Verdict, "-", h.Report(result).Stuck)
	// Output: violated - line 4: process b: read -> 1
}

// A stale read, in the EDN that Jepsen writes.
func ExampleHistory_Check() {
	h, err := history.Read(history.ModelRegister, strings.NewReader(`
{:process 0, :type :invoke, :f :write, :value 1}
{:process 0, :type :ok,     :f :write, :value 1}
{:process 0, :type :invoke, :f :write, :value 2}
{:process 0, :type :ok,     :f :write, :value 2}
{:process 1, :type :invoke, :f :read,  :value nil}
{:process 1, :type :ok,     :f :read,  :value 1}
`))
	if err != nil {
		log.Fatal(err)
	}
	result, err := h.Check(history.DefaultBudget)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(result.Verdict, result.Prefix, result.State)
	fmt.Println(h.Describe(result.Stuck))
	// Output:
	// violated [0 1] register=2
	// line 6: process 1: read -> 1
}

// A lost update: two transactions read the same version of x, and both overwrite it.
func ExampleTxnRecorder() {
	var rec history.TxnRecorder
	t1, t2 := rec.Begin(), rec.Begin()
	t1.Read("x", nil)
	t2.Read("x", nil)
	t1.Write("x", 1)
	t2.Write("x", 2)
	t1.End(history.OK)
	t2.End(history.OK)

	fmt.Println(rec.Check(history.ReadCommitted))
	if failure, ok := errors.AsType[*history.Failure](rec.Check(history.SnapshotIsolation)); ok {
		fmt.Println(failure.Why[0])
	}
	// Output:
	// <nil>
	// lost update (G-single): snapshot isolation fails, read committed holds
}
