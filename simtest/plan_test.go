package simtest

import (
	"context"
	"io"
	"net"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestRequestBesideEveryRequest(t *testing.T) {
	forgetful := system(func(h *Host) error {
		n := 0
		return serve(h, func(string) (int, error) {
			n++
			return n, nil
		})
	}, "next")
	for name, tc := range map[string]struct{ steps, want string }{
		"after":   {"crash server at 2s for 1s; every request; alice #40", "Illegal"},
		"before":  {"crash server at 2s for 1s; alice #40; every request", "Illegal"},
		"unsent":  {"alice #9000; every request", `step "alice #9000" of the plan did not happen`},
		"unknown": {"bob #1; every request", `the plan names "bob"`},
		"sent":    {"every request; alice #1", ""},
	} {
		t.Run(name, func(t *testing.T) {
			err := replayed(t, Options{Model: counter}, tc.steps, forgetful)
			if tc.want == "" {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, tc.want)
			}
		})
	}
}

// Two steps without a semicolon are a syntax error, or name an event that a replay will miss.
func TestMissingSemicolonDropsNoStep(t *testing.T) {
	const day = "seed 7 on 2026-01-31"
	steps := []string{
		"crash a at 1s", "cut a b at 1s for 2s", "crash a in sync a #2",
		"crash a in sync a #2 after 1s for 2s", "alice #3", "every request",
	}
	starts := []string{day, day + "+1s", day + "+1s with overlay", day + "+1s format 2"}
	for _, step := range steps {
		starts = append(starts, day+"; "+step)
	}
	for _, start := range starts {
		for _, step := range steps {
			text := start + "\n" + step
			if p, err := parsePlan(text); err == nil {
				require.Equal(t, strings.Fields(text), strings.Fields(p.String()))
			} else {
				require.ErrorContains(t, err, "semicolon")
			}
		}
	}
}

func TestPlanOfNewerFormatIsRejected(t *testing.T) {
	_, err := parsePlan(plan{format: planFormat + 1}.String() + "; a new kind of step")
	require.ErrorContains(t, err, "written by a newer version")
}

// download declares a client that takes EOF for the end of a file, unless it checks the length.
func download(checksLength bool) func(*World) {
	const file = "first second"
	return func(w *World) {
		w.Process("server", func(_ context.Context, h *Host) error {
			return accept(h, func(c net.Conn) {
				io.WriteString(c, file[:6])
				time.Sleep(100 * time.Millisecond)
				io.WriteString(c, file[6:])
			})
		})
		w.Client("alice", func(ctx context.Context, c *Client) {
			for c.Next() {
				got, err := c.Do("download", func() (any, error) {
					conn, err := c.DialContext(ctx, "tcp", "server:80")
					if err != nil {
						return nil, err
					}
					defer conn.Close()
					b, err := io.ReadAll(conn)
					if checksLength && len(b) < len(file) {
						return nil, io.ErrUnexpectedEOF
					}
					return string(b), err
				})
				if err == nil && got != file {
					w.Errorf("accepted the truncated file %q", got)
				}
			}
		})
	}
}

func TestCampaignFindsTruncatedDownload(t *testing.T) {
	_, err := searched(t, Options{Faults: []string{"crash"}}, download(false))
	require.ErrorContains(t, err, "truncated file")
	p, err := parsePlan(regexp.MustCompile("(?s)`(.*)`").FindStringSubmatch(err.Error())[1])
	require.NoError(t, err)
	require.Equal(t, planFormat, p.format, "in the regression test")
}

func TestFormatOfPlanSelectsEOFOrReset(t *testing.T) {
	for name, tc := range map[string]struct {
		format              string
		checksLength, fails bool
	}{
		"none":  {},
		"1":     {format: " format 1"},
		"2":     {format: " format 2", fails: true},
		"fixed": {format: " format 2", checksLength: true},
	} {
		t.Run(name, func(t *testing.T) {
			Replay(t, func(t *testing.T) {
				err := Find(t, Options{}, download(tc.checksLength))
				if tc.fails {
					require.Regexp(t, `(?s)receives EOF from server.*truncated file`, err)
				} else {
					require.NoError(t, err)
				}
			}, "", "seed 1 on 2100-01-31+0s"+tc.format+"; crash server in send server #1 for 1s; alice #1")
		})
	}
}
