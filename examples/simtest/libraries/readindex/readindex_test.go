package readindex

import (
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/checker/history"
	"paxoscommit/examples/simtest/libraries/campaign"
	"paxoscommit/simtest"
)

var options = simtest.Options{Model: history.ModelRegister}

func TestDetectionRate(t *testing.T) {
	for name, c := range Configurations() {
		t.Run(name, func(t *testing.T) { campaign.Measure(t, options, c.Setup, "Illegal") })
	}
}

func TestPlanShowsStaleRead(t *testing.T) {
	simtest.Replay(t, func(t *testing.T) {
		require.ErrorContains(t, simtest.Find(t, options, Default().Setup), "Illegal")
	}, "", StaleRead)
}
