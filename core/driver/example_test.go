package driver_test

import (
	"fmt"
	"log"

	"paxoscommit/core"
	"paxoscommit/core/driver"
	"paxoscommit/core/paxoscommit"
)

// An acceptor receives a vote. The node holds back its phase 2b until the log entry is durable.
func ExampleNode() {
	var p paxoscommit.Protocol
	layout, err := core.LayoutFor(p, core.Sizes{RMs: 1, Acceptors: 3, Leaders: 1}, nil)
	if err != nil {
		log.Fatal(err)
	}
	acceptor := core.Role{Kind: core.Acceptor, ID: 1}
	node := driver.Node{Machine: p.New()}
	node.Reset(layout, layout.NodeOf(acceptor))

	vote := core.Message{
		Type: core.MsgPhase2a, From: core.Role{Kind: core.RM, ID: 1}, To: acceptor,
		Tx: core.TxID{Origin: 1, Seq: 1}, Members: core.SetOf(1), Votes: core.VoteOf(1, core.Prepared),
	}
	var out driver.Output
	if err := node.Step(&core.Input{Type: core.InputMessage, Msg: vote}, &out); err != nil {
		log.Fatal(err)
	}
	out.Log(func([]byte) { fmt.Println("append an entry") })
	written := node.Written
	fmt.Println("before the sync:", out.Send)

	node.Synced(written, &out)
	fmt.Println("after the sync:", out.Send)
	// Output:
	// append an entry
	// before the sync: []
	// after the sync: [acc1->ldr1 phase2b tx=c1.1 bal=0 ins=1 val=prepared]
}
