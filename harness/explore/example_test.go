package explore_test

import (
	"fmt"
	"log"

	"paxoscommit/checker/mc"
	"paxoscommit/core"
	"paxoscommit/core/paxoscommit"
	"paxoscommit/core/twophase"
	"paxoscommit/harness/explore"
)

// With one permanent crash, Paxos Commit can still decide from every state. Two-phase commit
// cannot.
func ExampleExplore() {
	for _, model := range []struct {
		protocol core.Protocol
		size     explore.Size
	}{
		{paxoscommit.Protocol{}, explore.Size{RMs: 1, Acceptors: 1, Leaders: 2, Deaths: 1}},
		{twophase.Protocol{}, explore.Size{RMs: 1, Deaths: 1}},
	} {
		c, err := explore.NewConfig(model.protocol, model.size)
		if err != nil {
			log.Fatal(err)
		}
		c.NonBlocking = true
		r, err := explore.Explore(c, mc.Options{})
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(model.protocol.Name(), r.Verdict)
		if r.Schedule != nil {
			for _, line := range r.Schedule.Actions {
				fmt.Println(" ", line.Action)
			}
		}
	}
	// Output:
	// paxos-commit holds
	// 2pc violated
	//   begin cl1
	//   die n2
}
