package variants

import (
	"fmt"
	"testing"

	"paxoscommit/core"
	"paxoscommit/protocol"

	"github.com/stretchr/testify/require"
)

// recordCounter counts its records, so it recovers a lower count from a compacted log.
type recordCounter struct {
	protocol.Defaults
	record string // changes nothing but hashes
	count  int
}

func (*recordCounter) Name() string { return "counter" }

func (*recordCounter) Limits() (least, most core.Sizes) {
	return core.Sizes{RMs: 1}, core.Sizes{RMs: 1}
}

func (c *recordCounter) New() core.Machine {
	return protocol.NewMachine(protocol.RoleConfig{Kind: core.RM, Shared: c})
}

func (*recordCounter) OnTimer(*protocol.Tx, core.TimerKind) {}

func (*recordCounter) OnMessage(*protocol.Tx, core.Message) {}

func (c *recordCounter) OnRecord(*protocol.Tx, core.Record) { c.count++ }

func (c *recordCounter) OnRestart(tx *protocol.Tx) {
	for range 2 {
		tx.Log(core.Record{Type: core.Own[core.RecordType](c.record)})
	}
}

func TestPastedTestOfAnotherPropertyChecksEveryCompaction(t *testing.T) {
	// Format 6 has no adapted runs, which could reach a compaction by luck.
	const text = `paxoscommit schedule 6
protocol counter
timing asynchronous
node n1 rm1
accounts 1 opening 100 in-log
txn c1.1 rm1 {"transfer":1,"from":"a","to":"a"}
expect Durability
crash n1
restart n1
crash-keep n1
restart n1
end
`
	for i := range 4 {
		p := &recordCounter{record: fmt.Sprint("Count", i)}
		require.Contains(t, regress(text, p).Text, "compacted log")
	}
}
