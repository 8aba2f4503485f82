package main

import (
	"paxoscommit/core"
	"paxoscommit/core/driver"
)

// A message is what peers send each other. The types below are in the order of their use.
type message interface{ recipient() peer }

var messageTypes = []message{epochRequest{}, epochReply{}, stageRequest{}, stageReply{}, paxos{}}

// epochRequest asks a server for a range of transaction IDs.
type epochRequest struct {
	Server uint8
	Claim  claim
}

// epochReply has the highest claim that the server has granted for the client's number.
type epochReply epochRequest

// stageRequest asks a shard to execute its part of a transaction, and to lock those accounts.
type stageRequest struct {
	Tx      core.TxID
	Shard   uint8
	Changes amounts
}

type stageReply struct {
	Tx      core.TxID
	Shard   uint8
	Result  amounts // the balances if the transaction commits
	Refusal string  // why the shard will vote to abort, if it will
}

// paxos is a message of the commit protocol. It travels in the driver's encoding.
type paxos struct{ core.Message }

//nolint:unparam // gob.GobEncoder needs the error
func (m paxos) GobEncode() ([]byte, error) { return driver.AppendMessage(nil, &m.Message), nil }

func (m *paxos) GobDecode(b []byte) (err error) {
	m.Message, _, err = driver.ParseMessage(b)
	return err
}

func (m epochRequest) recipient() peer { return peer{serverKind, int(m.Server)} }
func (m epochReply) recipient() peer   { return peer{clientKind, int(m.Claim.Origin)} }
func (m stageRequest) recipient() peer { return peer{shardKind, int(m.Shard)} }
func (m stageReply) recipient() peer   { return peer{clientKind, int(m.Tx.Origin)} }

// clientRole is shared by all clients, because a role has only 255 IDs.
var clientRole = core.Role{Kind: core.Client, ID: 1}

func (m paxos) recipient() peer {
	if m.To == clientRole {
		return peer{clientKind, int(m.Tx.Origin)}
	}
	return nodeOf(m.To)
}
