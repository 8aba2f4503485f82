package cmd_test

import (
	"paxoscommit/cmd"
	"paxoscommit/core/twophase"
)

// myProtocol stands in for your implementation of core.Protocol.
type myProtocol struct{ twophase.Protocol }

func (myProtocol) Name() string { return "mine" }

// This is the whole main function of a program whose fuzz, explore, replay and other commands
// default to your protocol.
func ExampleMain() {
	cmd.Main(myProtocol{})
}
