package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"time"

	"paxoscommit/checker"
	"paxoscommit/core"
)

// Config specifies a cluster run.
type Config struct {
	Command  []string // a node of this module; --data and its directory are appended
	Protocol core.Protocol
	Options  []string // of the protocol
	Sizes    core.Sizes
	Seed     uint64
	For      time.Duration // no round begins after this time
	Round    time.Duration // how long faults and new transactions continue in one round
	Clients  int
	Kills    int           // how many, for RunCourse
	Patience time.Duration // how long nodes may take to finish after the faults
	Faults   bool
	Dir      string    // for the logs of the nodes
	Stderr   io.Writer // of the nodes
	Progress func(Report)
	launch   launcher
}

// Report holds the results so far.
type Report struct {
	Rounds     int
	Begun      int // transactions
	Committed  int // as reported to clients
	Aborted    int
	Open       int // never answered, or answered "forgotten"
	Kills      int // of nodes
	Partitions int
	Lost       int // lines
	Repeated   int
	InDoubt    int           // after the faults of the round had stopped
	Elapsed    time.Duration // of the rounds
	Working    time.Duration // the part of Elapsed in which clients began transactions
	Verdict    checker.Verdict
	Violation  *checker.Violation // of the last round
	Reason     string             // why the verdict is unknown
	Logs       string             // the directory with the logs of a failed round
}

// Run runs rounds until c.For has elapsed or a property is violated. If ctx is done first, the
// verdict is Unknown. An error means that the cluster could not be run.
func Run(ctx context.Context, c Config) (*Report, error) {
	begin := time.Now()
	total := &Report{}
	for i := uint64(0); ; i++ {
		dir := filepath.Join(c.Dir, fmt.Sprintf("round%d", i))
		r, err := newRound(&c, rand.New(rand.NewPCG(c.Seed, i)), dir, total)
		if err != nil {
			return total, err
		}
		total.Verdict, err = r.run(ctx, func() {
			total.Elapsed = time.Since(begin)
			c.Progress(*total)
		})
		total.Elapsed, total.Violation = time.Since(begin), r.monitor.Violation()
		switch {
		case errors.Is(err, errStopped):
			total.Reason = interrupted
			return total, nil
		case err != nil:
			return total, err
		case total.Violation != nil:
			total.Logs = dir
			return total, nil
		case total.Verdict != checker.Holds:
			total.Reason = "a checker exhausted its budget before a verdict"
			return total, nil
		}
		if err := os.RemoveAll(dir); err != nil {
			return total, fmt.Errorf("cluster: %w", err)
		}
		if time.Since(begin) >= c.For {
			return total, nil
		}
	}
}

// errStopped means that the context was done before the end.
var errStopped = errors.New("cluster: " + interrupted)

const interrupted = "interrupted before a verdict"
