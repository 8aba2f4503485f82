package cluster

import (
	"context"
	"io"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"paxoscommit/core"
	"paxoscommit/core/paxoscommit"
	"paxoscommit/core/twophase"
	"paxoscommit/internal/simtime"
	"paxoscommit/node/demo"

	"github.com/stretchr/testify/require"
)

// disk is the duration of a sync, in virtual time.
const disk = 3 * time.Millisecond

// inside returns a launcher that runs nodes in this process. A killed node loses its unsynced
// writes, as in a power failure.
func inside(p core.Protocol) launcher {
	return func(command []string, dir string, stderr io.Writer) (*running, error) {
		in, stdin := io.Pipe()
		stdout, out := io.Pipe()
		o := demo.Options{
			Find: func(string) (core.Protocol, error) { return p, nil }, Delay: disk,
			In: in, Out: out, Err: stderr,
		}
		for i, arg := range command {
			switch arg {
			case "--data":
				o.Data = filepath.Join(dir, command[i+1])
			case "--log-size":
				o.LogSize, _ = strconv.ParseInt(command[i+1], 10, 64)
			}
		}
		ctx, kill := context.WithCancel(context.Background())
		ended := make(chan error, 1)
		go func() {
			err := demo.Run(ctx, o)
			in.Close()
			out.Close()
			ended <- err
		}()
		return &running{stdin, stdout, kill, func() error { return <-ended }}, nil
	}
}

// holdsInside is holds with in-process nodes. They run in virtual time, so a slow machine makes no
// difference.
func holdsInside(t *testing.T, p core.Protocol, change func(c *Config), run runner) {
	t.Helper()
	require.NoError(t, simtime.Run(t, func(t *testing.T) {
		c := config(t, "")
		c.Protocol, c.launch = p, inside(p)
		change(&c)
		holds(t, c, run)
	}))
}

func TestNodesHoldThroughKills(t *testing.T) {
	for _, tc := range []struct {
		name     string
		protocol core.Protocol
		options  []string
	}{
		{"paxos-commit", paxoscommit.Protocol{}, nil},
		{"relayed", paxoscommit.Protocol{}, []string{"relayed"}},
		{"2pc", twophase.Protocol{}, nil},
	} {
		t.Run(tc.name, func(t *testing.T) {
			holdsInside(t, tc.protocol, func(c *Config) {
				c.Options, c.Round, c.For = tc.options, 5*time.Second, 10*time.Second
				if tc.protocol != (paxoscommit.Protocol{}) {
					c.Sizes = core.Sizes{RMs: 3, TMs: 1}
				}
			}, Run)
		})
	}
}

func TestCourseNodeHoldsThroughManyKills(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a cluster for seconds")
	}
	kills := 20
	if testing.Short() {
		kills = 5
	}
	for _, p := range []core.Protocol{paxoscommit.Protocol{}, twophase.Protocol{}} {
		t.Run(p.Name(), func(t *testing.T) {
			holdsInside(t, p, func(c *Config) { c.Kills = kills }, RunCourse)
		})
	}
}
