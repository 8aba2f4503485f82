package harness_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/core"
	"paxoscommit/core/twophase"
	"paxoscommit/harness"
)

func TestScheduleRejectsADeeplyNestedBody(t *testing.T) {
	text := `paxoscommit schedule 6
protocol 2pc
timing asynchronous
node n1 rm1
node n2 tm1
accounts 1 opening 100
txn c1.1 rm1 {"transfer":1,"from":"a","to":"a"}
deliver cl1->rm1 request tx=c1.1 {a=` + strings.Repeat("[", 30_000) + "}\nend\n"
	known := []core.Protocol{twophase.Protocol{}}
	_, err := harness.ParseSchedule("file", strings.NewReader(text), known)
	require.ErrorContains(t, err, "file:8: deliver: the body is nested more than 100 deep")
}
