package core_test

import (
	"fmt"
	"log"

	"paxoscommit/core"
	"paxoscommit/core/twophase"
)

// A state machine returns its effects as data. Here the transaction manager of two-phase commit
// receives the only participant's vote. It logs the decision, and gates the commit on that record.
func ExampleMachine() {
	var p twophase.Protocol
	layout, err := core.LayoutFor(p, core.Sizes{RMs: 1, TMs: 1}, nil)
	if err != nil {
		log.Fatal(err)
	}
	rm, tm := core.Role{Kind: core.RM, ID: 1}, core.Role{Kind: core.TM, ID: 1}
	m := p.New()
	m.Reset(layout, layout.NodeOf(tm))

	vote := core.Message{
		Type: core.MsgVote, Val: core.Prepared, From: rm, To: tm,
		Tx: core.TxID{Origin: 1, Seq: 1}, Members: core.SetOf(rm.ID),
	}
	var out core.Output
	if err := m.Step(&core.Input{Type: core.InputMessage, Msg: vote}, &out); err != nil {
		log.Fatal(err)
	}
	fmt.Println("append:", out.Records)
	fmt.Println("send now:", out.Send)
	fmt.Println("send after the sync:", out.Gated)
	// Output:
	// append: [tm1 outcome tx=c1.1 val=committed]
	// send now: []
	// send after the sync: [tm1->rm1 commit tx=c1.1]
}

// A transaction commits if every participant is prepared, and aborts as soon as one is not.
func ExampleVotes_Outcome() {
	participants := core.SetOf(1, 2)
	first := core.VoteOf(1, core.Prepared)
	fmt.Println(first.Outcome(participants))
	fmt.Println(first.Union(core.VoteOf(2, core.Prepared)).Outcome(participants))
	fmt.Println(core.VoteOf(2, core.Aborted).Outcome(participants))
	// Output:
	// none
	// committed
	// aborted
}
