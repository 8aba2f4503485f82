package main

import (
	"cmp"
	"fmt"

	"paxoscommit/core"
	"paxoscommit/core/driver"
	"paxoscommit/internal/link"
	"paxoscommit/node/internal/membership"
	"paxoscommit/node/internal/process"
	"paxoscommit/node/internal/wal"
)

const (
	participants = core.Set(0b11)
	perSync      = 1000 // transactions
)

// history lets a real acceptor write a transaction log.
type history struct {
	server uint8
	node   driver.Node
	out    driver.Output
	log    *wal.Log
	err    error // the first one
}

func openHistory(c membership.Config) (h *history, err error) {
	h = &history{server: uint8(c.Server), node: driver.Node{Machine: link.Protocol().New()}}
	h.node.Reset(link.NewLayout(c.Servers), core.NodeID(c.Server))
	identity := fmt.Sprintf("transactions, format 1, %s/%d of %d", c.Cluster, c.Server, c.Servers)
	h.log, err = wal.Open(c.Dir, identity, h.node.Replay())
	return h, err
}

func txIn(idRange uint32, seq int) core.TxID { return link.TxOf(uint64(idRange)<<32 | uint64(seq)) }

// addGaps writes what compaction leaves of clients whose first transaction this server has missed.
func (h *history) addGaps(ranges []uint32) {
	const last = 2e9
	for _, idRange := range ranges {
		h.forget(core.Acceptor, txIn(idRange, 2), last)
	}
	if len(ranges) > 0 {
		fmt.Println(link.ID(txIn(ranges[0], last), participants))
	}
}

// addJobs commits one transaction in each range. Half of them follow the latest compaction. The
// leader logs each too, which is the worst case for memory.
func (h *history) addJobs(ranges []uint32) {
	for i, idRange := range ranges {
		h.commit(txIn(idRange, 1))
		h.forget(core.Leader, txIn(idRange, 1), 0)
		if i%perSync == 0 {
			h.sync()
		}
		if i == len(ranges)/2 {
			h.compact()
		}
		if i%(1+len(ranges)/4) == 0 {
			fmt.Println(link.ID(txIn(idRange, 1), participants))
		}
	}
}

// fill lets clients take turns until the log is within headroom of its next compaction, and the
// acceptor has begun to evict their outcomes.
func (h *history) fill(ranges []uint32, headroom int64) {
	for i := 0; h.err == nil; i++ {
		h.commit(txIn(ranges[i%len(ranges)], 1+i/len(ranges)))
		if i%perSync != 0 {
			continue
		}
		h.sync()
		if h.log.Size()+headroom <= process.LogLimit(0, h.log.Compacted(), core.NodeID(h.server)) {
			continue
		}
		if i > 2*link.Protocol().Keep {
			return
		}
		h.compact()
	}
}

func (h *history) commit(tx core.TxID) {
	for rm := range participants.All() {
		h.deliver(core.Message{
			Type: core.MsgPhase2a, From: core.Role{Kind: core.RM, ID: rm}, Tx: tx,
			Votes: core.VoteOf(rm, core.Prepared),
		})
	}
	h.deliver(core.Message{
		Type: core.MsgForget, From: core.Role{Kind: core.Leader, ID: 1}, Tx: tx, Low: tx.Seq,
	})
}

func (h *history) deliver(m core.Message) {
	m.To = core.Role{Kind: core.Acceptor, ID: h.server}
	m.Members = participants
	h.err = cmp.Or(h.err, h.node.Step(&core.Input{Type: core.InputMessage, Msg: m}, &h.out))
	h.out.Log(h.log.Append)
	h.node.Synced(h.node.Written, &h.out)
}

func (h *history) forget(kind core.RoleKind, tx core.TxID, last uint32) {
	entry := driver.Entry{Type: driver.EntryRecord, Last: last, Record: core.Record{
		Type: core.RecordForget, Role: core.Role{Kind: kind, ID: h.server}, Tx: tx,
		Members: participants,
	}}
	h.log.Append(entry.Append(nil))
}

func (h *history) sync() {
	_, err := h.log.Sync()
	h.err = cmp.Or(h.err, err)
}

func (h *history) compact() {
	h.sync()
	h.err = cmp.Or(h.err, h.log.Compact(h.node.Compact()))
}
