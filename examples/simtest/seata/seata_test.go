// Package seata shows a split commit by the unmodified coordinator of seata-golang v2.0.0-rc1.
// After a crash it does not resume a TCC transaction that it was committing. The storage driver and
// the two participants are this example's own.
//
// The coordinator dials with fixed options, so the tests need Options.RedirectNet and the overlay.
package seata

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/opentrx/seata-golang/v2/pkg/apis"
	"github.com/opentrx/seata-golang/v2/pkg/tc/config"
	"github.com/opentrx/seata-golang/v2/pkg/tc/event"
	"github.com/opentrx/seata-golang/v2/pkg/tc/server"
	"github.com/opentrx/seata-golang/v2/pkg/tc/storage/driver/factory"
	"github.com/opentrx/seata-golang/v2/pkg/util/log"
	"github.com/stretchr/testify/require"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"paxoscommit/examples/simtest/libraries/campaign"
	"paxoscommit/simtest"
)

func TestMain(m *testing.M) {
	log.SetLogger(zap.NewNop().Sugar())
	factory.Register("memory", driver{})
	go func() { // stands for the library's metrics package, which would open a real port
		for {
			<-event.EventBus.GlobalTransactionEventChannel
		}
	}()
	m.Run()
}

var options = simtest.Options{RedirectNet: true}

func TestDetectionRate(t *testing.T) { campaign.Measure(t, options, system, "split commit") }

// The date has passed, which makes the coordinator's ID generator loop. The replay moves the plan.
func TestPlanShowsSplitCommit(t *testing.T) {
	simtest.Replay(t, func(t *testing.T) {
		require.ErrorContains(t, simtest.Find(t, options, system), "split commit")
	}, "", `
		seed 2 on 2026-12-20+2.002002s with overlay;
		hold app tc in send app to tc #1 after 3.6s for 3.514s;
		partition rm1 tc | app rm2 at 1.143s for 2.89s;
		crash tc at 7.539281s for 180ms;
		app #6; app #12; app #30; app #39`)
}

func TestPassesWithoutCrashes(t *testing.T) {
	o := options
	o.Faults, o.Runs = []string{"partition", "hold", "reset", "slow"}, 15
	simtest.Check(t, o, system)
}

func system(w *simtest.World) {
	db, outcomes := &tables{global: map[string]apis.GlobalSession{}}, &sync.Map{} // survive crashes
	w.Process("tc", func(ctx context.Context, _ *simtest.Host) error {
		c := &config.Configuration{
			Storage: config.Storage{"memory": {"db": driver{tables: db, ctx: ctx}}},
		}
		s := &c.Server
		s.MaxCommitRetryTimeout, s.MaxRollbackRetryTimeout = -1, -1
		s.AsyncCommittingRetryPeriod, s.CommittingRetryPeriod = time.Second, time.Second
		s.RollingBackRetryPeriod, s.TimeoutRetryPeriod = time.Second, time.Second
		tc, g := server.NewTransactionCoordinator(c), grpc.NewServer()
		apis.RegisterTransactionManagerServiceServer(g, tc)
		apis.RegisterResourceManagerServiceServer(g, tc)
		return serve(ctx, g)
	})
	for _, name := range []string{"rm1", "rm2"} {
		w.Process(name, func(ctx context.Context, _ *simtest.Host) error {
			g := grpc.NewServer()
			apis.RegisterBranchTransactionServiceServer(g, participant{name, outcomes})
			return serve(ctx, g)
		})
	}
	w.Client("app", func(ctx context.Context, c *simtest.Client) {
		conn, err := grpc.NewClient("tc:80", grpc.WithTransportCredentials(insecure.NewCredentials()))
		if err != nil {
			w.Errorf("%v", err)
			return
		}
		defer conn.Close()
		var all []string
		for c.Next() {
			c.Do("commit", func() (any, error) { return nil, transact(ctx, conn, &all) })
		}
		time.Sleep(time.Minute) // for the coordinator's retries
		for i, xid := range all {
			a, _ := outcomes.Load("rm1" + xid)
			b, _ := outcomes.Load("rm2" + xid)
			if (a == "committed") != (b == "committed") {
				w.Errorf("split commit: transaction %d is %v in rm1, but %v in rm2", i+1, a, b)
			}
		}
	})
}

func serve(ctx context.Context, g *grpc.Server) error {
	l, err := net.Listen("tcp", ":80")
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, g.Stop)
	return g.Serve(l)
}

func transact(ctx context.Context, conn *grpc.ClientConn, all *[]string) error {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	tm := apis.NewTransactionManagerServiceClient(conn)
	rm := apis.NewResourceManagerServiceClient(conn)
	tx, err := tm.Begin(ctx, &apis.GlobalBeginRequest{Addressing: "app", Timeout: 2000})
	if err != nil {
		return err
	}
	*all = append(*all, tx.XID)
	for _, to := range []string{"rm1:80", "rm2:80"} { // the coordinator dials these, with no hook
		r, err := rm.BranchRegister(ctx, &apis.BranchRegisterRequest{
			Addressing: to, XID: tx.XID, BranchType: apis.TCC,
		})
		if err != nil || r.ResultCode != apis.ResultCodeSuccess {
			return errors.Join(err, errors.New(r.GetMessage()))
		}
	}
	r, err := tm.Commit(ctx, &apis.GlobalCommitRequest{XID: tx.XID})
	if err == nil && r.GlobalStatus != apis.Committed {
		err = fmt.Errorf("%v: %s", r.GlobalStatus, r.Message)
	}
	return err
}

type participant struct {
	name     string
	outcomes *sync.Map
}

func (p participant) BranchCommit(
	_ context.Context, r *apis.BranchCommitRequest,
) (*apis.BranchCommitResponse, error) {
	p.outcomes.LoadOrStore(p.name+r.XID, "committed")
	return &apis.BranchCommitResponse{
		ResultCode: apis.ResultCodeSuccess, BranchStatus: apis.PhaseTwoCommitted,
	}, nil
}

func (p participant) BranchRollback(
	_ context.Context, r *apis.BranchRollbackRequest,
) (*apis.BranchRollbackResponse, error) {
	p.outcomes.LoadOrStore(p.name+r.XID, "rolled back")
	return &apis.BranchRollbackResponse{
		ResultCode: apis.ResultCodeSuccess, BranchStatus: apis.PhaseTwoRolledBack,
	}, nil
}
