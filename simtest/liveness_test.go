package simtest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// afterCrash is a correct server in its first incarnation, and the given one later.
func afterCrash(later func(h *Host) error) func(h *Host) error {
	return func(h *Host) error {
		if h.Life > 1 {
			return later(h)
		}
		return correct(h)
	}
}

// rejecting is a server that fails one kind of request.
func rejecting(rejected string) func(h *Host) error {
	return func(h *Host) error {
		return serve(h, func(line string) (int, error) {
			if line == rejected {
				return 0, errors.ErrUnsupported
			}
			return 1, nil
		})
	}
}

func TestRecovery(t *testing.T) {
	const crash = "crash server at 1s for 1s; every request"
	for name, c := range map[string]struct {
		o     Options
		plan  string
		setup func(*World)
		want  string // "" for a pass
	}{
		"a process cannot restart": {
			plan:  "crash server at 1s for 1s",
			setup: system(afterCrash(func(*Host) error { return errors.New("corrupt log") })),
			want:  "server did not recover: 35s after the last fault healed, it still exits: corrupt log",
		},
		"a process exits a while after each restart": {
			plan:  "crash server at 9s for 3s",
			setup: system(afterCrash(func(*Host) error { time.Sleep(4 * time.Second); return nil })),
			want:  "server did not recover",
		},
		"a process needs several restarts": {
			plan: crash, setup: system(func(h *Host) error {
				if h.Life > 1 && h.Life < 20 {
					return errors.New("not yet")
				}
				return correct(h)
			}, "next"),
		},
		"a process never answers again": {
			plan: crash, want: "alice did not recover",
			setup: system(afterCrash(func(h *Host) error {
				return accept(h, func(net.Conn) { time.Sleep(time.Second) })
			}), "next"),
		},
		"a process recovers slowly": {
			o: Options{Model: counter}, plan: crash,
			setup: system(afterCrash(func(h *Host) error {
				time.Sleep(time.Minute)
				return correct(h)
			}), "next"),
		},
		"a fault outlasts the requests": {
			plan: "crash server at 1s for 100s; every request", setup: system(correct, "next"),
		},
		"one operation never works again": {
			plan: crash, setup: system(afterCrash(rejecting("write")), "read", "write"),
			want: `operation "write" did not recover`,
		},
		"one operation always times out": {
			plan: crash, want: `operation "write" did not recover`,
			setup: func(w *World) {
				system(correct, "read")(w)
				w.Client("bob", func(_ context.Context, c *Client) {
					for c.Next() {
						c.Do("read", func() (any, error) { return nil, nil })
						c.Do("write", func() (any, error) {
							if w.sim.Since() < time.Second {
								return nil, nil
							}
							time.Sleep(20 * time.Second)
							return nil, os.ErrDeadlineExceeded
						})
					}
				})
			},
		},
		"a client dials before it calls Do": {
			plan: crash, want: "bob did not recover",
			setup: func(w *World) {
				system(afterCrash(func(*Host) error { waitForever(); return nil }))(w)
				w.Client("bob", func(ctx context.Context, c *Client) {
					for c.Next() {
						if conn, err := c.DialContext(ctx, "tcp", "server:80"); err == nil {
							c.Do("close", func() (any, error) { return nil, conn.Close() })
						}
					}
				})
			},
		},
		"one key never works again": {
			plan: "crash a at 1s for 1s; every request", want: `operation "write x" did not recover`,
			setup: client(func(c *Client) {
				for c.Next() {
					op := Op{F: "write", Key: []string{"x", "y"}[c.Rand().IntN(2)]}
					c.Do(op, func() (any, error) {
						if op.Key == "x" && c.w.sim.Since() > 5*time.Second {
							return nil, os.ErrExist
						}
						return nil, nil
					})
				}
			}),
		},
		"a success before the last fault heals does not count": {
			plan: "crash a at 9s for 20s; every request", want: "alice did not recover",
			setup: client(func(c *Client) {
				for c.Next() {
					c.Do("next", func() (any, error) {
						if c.w.sim.Since() > 20*time.Second {
							return nil, ErrRefused
						}
						return nil, nil
					})
				}
			}),
		},
		"that operation may fail": {
			o: Options{MayFail: []string{"write"}}, plan: crash,
			setup: system(rejecting("write"), "read", "write"),
		},
		"all operations of a client may fail": {
			o: Options{MayFail: []string{"write"}}, plan: crash, setup: system(rejecting("write"), "write"),
		},
		"a client has no requests": {plan: crash, setup: system(correct)},
		"a client has only one request": {
			plan: crash, setup: func(w *World) {
				system(correct, "next")(w)
				w.Client("bob", func(_ context.Context, c *Client) {
					c.Do("next", func() (any, error) { return call(c.Host, "server", "next") })
					for c.Next() {
						time.Sleep(time.Second)
					}
				})
			},
		},
		"a client gives up": {
			plan: crash, want: "bob stopped after a failed operation",
			setup: func(w *World) {
				system(correct, "next")(w)
				w.Client("bob", func(_ context.Context, c *Client) {
					for err := error(nil); err == nil && c.Next(); {
						_, err = c.Do("next", func() (any, error) { return call(c.Host, "server", "next") })
					}
				})
			},
		},
		"a slow shutdown does not delay the restart": {
			o: Options{Model: counter}, plan: "crash server at 1s for 1s; alice #1; alice #20",
			setup: system(func(h *Host) error {
				defer time.Sleep(30 * time.Second)
				n := 0
				return serve(h, func(string) (int, error) { n++; return n, nil })
			}, "next"),
			want: "Illegal",
		},
		"a slow shutdown cannot write to the next life's directory": {
			plan: crash, setup: system(func(h *Host) error {
				name := filepath.Join(h.Dir(), "late")
				defer os.WriteFile(name, nil, 0o600)
				defer time.Sleep(20 * time.Second)
				return serve(h, func(string) (int, error) {
					if _, err := os.Stat(name); err == nil {
						return 0, os.ErrExist
					}
					return 1, nil
				})
			}, "next"),
			o: Options{Length: 30 * time.Second},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if err := replayed(t, c.o, c.plan, c.setup); c.want == "" {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, c.want)
			}
		})
	}
}

func TestFailedRecoveryNamesCachedDialer(t *testing.T) {
	for _, isCached := range []bool{true, false} {
		t.Run(fmt.Sprint(isCached), func(t *testing.T) {
			err := replayed(t, Options{}, "crash server at 1s for 1s; every request", func(w *World) {
				var cached *Host
				w.Process("store", func(_ context.Context, h *Host) error { return correct(h) })
				system(func(h *Host) error {
					if h.Life == 1 {
						cached = h
					} else if !isCached {
						call(cached, "store", "next") // a dial soon after the crash is no evidence
						return accept(h, func(net.Conn) {})
					}
					return accept(h, func(c net.Conn) {
						if n, err := call(cached, "store", "next"); err == nil {
							fmt.Fprintln(c, n)
						}
					})
				}, "next")(w)
			})
			require.ErrorContains(t, err, "alice did not recover")
			require.Equal(t, isCached,
				strings.Contains(err.Error(), "the dialer of server's crashed incarnation 1"))
		})
	}
}
