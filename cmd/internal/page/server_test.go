package page

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"paxoscommit/core"
	"paxoscommit/core/twophase"
	"paxoscommit/fuzz"
)

// stuck is two-phase commit whose machines loop on a vote while hangs is set.
type stuck struct {
	twophase.Protocol
	hangs *atomic.Bool
}

func (p stuck) New() core.Machine { return &stuckMachine{p.Protocol.New(), p.hangs} }

type stuckMachine struct {
	core.Machine
	hangs *atomic.Bool
}

func (m *stuckMachine) Step(in *core.Input, out *core.Output) error {
	for in.Msg.Type == core.MsgVote && m.hangs.Load() {
		time.Sleep(time.Second)
	}
	return m.Machine.Step(in, out)
}

func TestHangingMachineIsReportedWithItsStack(t *testing.T) {
	text := drills(t, New(fuzz.Protocols(), ""))[0].Run
	synctest.Test(t, func(t *testing.T) {
		var hangs atomic.Bool
		var reported error
		p := New([]core.Protocol{stuck{hangs: &hangs}}, text)
		p.OnHang = func(err error) { reported = err }
		hangs.Store(true)
		w := httptest.NewRecorder()
		p.Handler("host", "SECRET").ServeHTTP(w,
			httptest.NewRequest(http.MethodPost, "http://host/SECRET/open?{}", strings.NewReader(text)))
		hangs.Store(false)
		time.Sleep(time.Minute) // the machine returns

		require.Equal(t, http.StatusInternalServerError, w.Code)
		require.Contains(t, w.Body.String(), "a machine hangs")
		require.Contains(t, w.Body.String(), "page.(*stuckMachine).Step")
		require.ErrorIs(t, reported, fuzz.ErrHangs)
	})
}
