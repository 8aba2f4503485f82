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

func (*recordCounter) OnMessage(tx *protocol.Tx, m core.Message) {
	if m.Type == core.MsgRequest {
		tx.Shared().Arm(core.Own[core.TimerKind]("Renamed"), core.Await{})
	}
}

func (c *recordCounter) OnRecord(*protocol.Tx, core.Record) { c.count++ }

func (*recordCounter) OnRestart(*protocol.Tx) {}

func (c *recordCounter) OnTimer(tx *protocol.Tx, _ core.TimerKind) {
	for range 2 {
		tx.Log(core.Record{Type: core.Own[core.RecordType](c.record)})
	}
}

func TestPastedTestOfAnotherPropertyChecksEveryCompaction(t *testing.T) {
	const text = `paxoscommit schedule %d
protocol counter
timing asynchronous
node n1 rm1
accounts 1 opening 100 in-log
txn c1.1 rm1 {"transfer":1,"from":"a","to":"a"}
expect Durability
begin cl1
deliver cl1->rm1 request tx=c1.1
fire rm1 %s tx=c0.0
crash-keep n1
restart n1
end
`
	for name, schedule := range map[string]string{
		"exact":   fmt.Sprintf(text, 6, "Renamed"), // format 6 has no adapted runs
		"adapted": fmt.Sprintf(text, 12, "Original"),
	} {
		for i := range 4 {
			p := &recordCounter{record: fmt.Sprint("Count", i)}
			require.Contains(t, regress(schedule, p).Text, "compacted log", name)
		}
	}
}
