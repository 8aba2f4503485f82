package checker_test

import (
	"fmt"
	"log"

	"paxoscommit/checker"
	"paxoscommit/core"
)

// A coordinator announces a commit without logging it, and then crashes. Package harness normally
// reports such events to the monitor.
func ExampleMonitor() {
	layout, err := core.NewLayout(core.Sizes{RMs: 1, TMs: 1})
	if err != nil {
		log.Fatal(err)
	}
	tm, rm := core.Role{Kind: core.TM, ID: 1}, core.Role{Kind: core.RM, ID: 1}
	txn := checker.Txn{ID: core.TxID{Origin: 1, Seq: 1}, RM: 1, Members: core.SetOf(1)}

	const accounts, openingBalance = 1, 100
	var m checker.Monitor
	m.Reset(layout, []checker.Txn{txn}, accounts, openingBalance)
	m.Step(1)
	m.Sent(&core.Message{Type: core.MsgCommit, From: tm, To: rm, Tx: txn.ID})
	fmt.Println(m.Violation() == nil)

	m.Step(2)
	m.Crashed(layout.NodeOf(tm), false) // not permanently
	v := m.Violation()
	fmt.Println(v.Property, "at step", v.Step)
	// Output:
	// true
	// Durability at step 2
}
