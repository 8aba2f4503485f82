// Package toy combines a process's state machine with the in-memory bank, for nodes without a
// database.
package toy

import (
	"paxoscommit/core"
	"paxoscommit/core/bank"
	"paxoscommit/internal/wire/work"
	"paxoscommit/node/internal/process"
)

// Process is a process whose resource managers have banks. These write to its log.
type Process struct {
	*process.Process
	node bank.Node
}

// NewProcess returns a process that is ready to Start. Each account has the given initial balance.
// send replaces Config.Send, and receives the transaction's work with each message.
func NewProcess(
	h *process.Host, c process.Config, opening int64, send func(m work.Message),
) *Process {
	p := &Process{}
	p.node.InLog, p.node.Opening = true, opening
	c.Around = &p.node
	c.Send = func(m core.Message) {
		to := work.Message{Msg: m}
		if w := p.node.Work(m.Tx); w != nil {
			to.Work = *w
		}
		send(to)
	}
	p.Process = process.NewProcess(h, c)
	return p
}

// Deliver delivers a message to a role of this process, and registers its transaction's work.
func (p *Process) Deliver(m *work.Message) {
	if m.Work != (bank.Work{}) {
		p.node.Know(m.Msg.Tx, m.Work)
	}
	p.Process.Deliver(&m.Msg)
}

// Balance returns an account's balance at a resource manager of this process.
func (p *Process) Balance(rm uint8, a bank.Account) int64 { return p.node.Bank(rm).Balance(a) }
