package simtest

import (
	"context"
	"crypto/tls"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// redirected replays steps under RedirectNet. The resolver of each run is a stub that fails it.
func redirected(t *testing.T, steps string, setup func(*World)) error {
	t.Helper()
	skipWithoutOverlay(t)
	return replayed(t, Options{RedirectNet: true}, steps, func(w *World) {
		stubResolver(w)
		setup(w)
	})
}

func stubResolver(w *World) {
	net.DefaultResolver = &net.Resolver{
		PreferGo: true,
		Dial: func(context.Context, string, string) (net.Conn, error) {
			w.Errorf("the resolver was asked")
			return nil, errors.New("stub")
		},
	}
}

func errOf[T any](_ T, err error) error { return err }

func fetch(url string) (string, error) {
	r, err := (&http.Client{Timeout: 900 * time.Millisecond}).Get(url)
	if err != nil {
		return "", err
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	return string(text), err
}

func TestLookupsStayInSimulation(t *testing.T) {
	const name = "elsewhere.invalid"
	t.Run("redirected", func(t *testing.T) {
		require.NoError(t, redirected(t, everyRequest, oneProcess(func(h *Host) {
			_, _, srv := net.LookupSRV("x", "tcp", name)
			ctx, r := context.Background(), net.DefaultResolver
			for i, err := range []error{
				srv, errOf(net.LookupHost(name)), errOf(net.LookupIP(name)), errOf(net.LookupTXT(name)),
				errOf(net.LookupCNAME(name)), errOf(net.LookupMX(name)), errOf(net.LookupNS(name)),
				errOf(net.LookupAddr("192.0.2.1")), errOf(r.LookupTXT(ctx, name)),
				errOf(r.LookupNetIP(ctx, "ip", name)), errOf(net.ResolveUDPAddr("udp", name+":1")),
				errOf(net.Dial("tcp", name+":http")),
			} {
				var dns *net.DNSError
				assert.True(h.w, errors.As(err, &dns) && dns.IsNotFound, "call %d: %v", i, err)
			}
		})))
	})
	t.Run("the stub notices a lookup", func(t *testing.T) {
		err := replayed(t, Options{}, everyRequest, oneProcess(func(h *Host) {
			stubResolver(h.w)
			net.LookupHost(name)
		}))
		require.ErrorContains(t, err, "the resolver was asked")
	})
}

func TestHostIsReachedAtItsResolvedAddress(t *testing.T) {
	require.NoError(t, redirected(t, everyRequest, func(w *World) {
		names := []string{"a", "10.255.0.1", "b.test"}
		for _, name := range names {
			run(w, name, func(_ context.Context, h *Host) {
				go accept(h, func(c net.Conn) { io.WriteString(c, name) })
				for _, to := range names {
					address, err := net.ResolveTCPAddr("tcp", to+":80")
					assert.NoError(w, err)
					c, err := h.DialContext(context.Background(), "tcp", address.String())
					assert.NoError(w, err)
					got, _ := io.ReadAll(c)
					assert.Equal(w, to, string(got))
					assert.True(w, address.IP.Equal(c.RemoteAddr().(*net.TCPAddr).IP))
				}
			})
		}
	}))
}

// realSockets returns the addresses of sockets that the test has opened on loopback.
func realSockets(t *testing.T) (*net.TCPAddr, *net.UDPAddr) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	p, err := net.ListenPacket("udp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { l.Close(); p.Close() })
	return l.Addr().(*net.TCPAddr), p.LocalAddr().(*net.UDPAddr)
}

func TestRedirectOpensNoRealSocket(t *testing.T) {
	tcp, udp := realSockets(t)
	dial := func() error { return errOf(net.Dial("tcp", tcp.String())) }
	unix := t.TempDir() + "/s"
	jobs, results := make(chan bool), make(chan error)
	defer close(jobs)
	go func() { // a worker from before the simulation
		for range jobs {
			results <- dial()
		}
	}()
	require.NoError(t, redirected(t, everyRequest, func(w *World) {
		jobs <- true
		assert.ErrorIs(w, <-results, errNoHost)
		assert.ErrorIs(w, dial(), errNoHost)
		assert.ErrorIs(w, errOf(net.Listen("tcp", "127.0.0.1:0")), errNoHost)
		run(w, "a", func(context.Context, *Host) {
			assert.ErrorContains(w, dial(), "connection refused")
			assert.ErrorContains(w, errOf(net.DialTCP("tcp", nil, tcp)), noTCPTypes)
			assert.ErrorContains(w, errOf(net.ListenTCP("tcp", &net.TCPAddr{IP: tcp.IP})), noTCPTypes)
			for _, err := range []error{
				errOf(net.Dial("udp", udp.String())), errOf(net.DialUDP("udp", nil, udp)),
				errOf(net.ListenPacket("udp", "127.0.0.1:0")), errOf(net.Listen("unix", unix)),
			} {
				assert.ErrorContains(w, err, "only TCP is simulated")
			}
		})
	}))
}

func TestRealSocketsWorkWithoutRedirect(t *testing.T) {
	tcp, udp := realSockets(t)
	require.NoError(t, replayed(t, Options{}, everyRequest, oneProcess(func(h *Host) {
		assert.NoError(h.w, errOf(net.Dial("tcp", tcp.String())))
		assert.NoError(h.w, errOf(net.Dial("udp", udp.String())))
		l, _ := net.Listen("tcp", "127.0.0.1:0")
		assert.IsType(h.w, &net.TCPListener{}, l)
	})))
}

func TestHostsShareNoHTTPConnections(t *testing.T) {
	for _, scheme := range []string{"http", "https"} {
		for _, fault := range []string{"cut a s", "cut b s", "pause a", "crash a"} {
			t.Run(scheme+" "+fault, func(t *testing.T) {
				t.Setenv("HTTP_PROXY", "http://proxy.invalid")
				require.NoError(t, redirected(t, fault+" at 2s for 5s", twoCallers(scheme, fault)))
			})
		}
	}
}

// twoCallers has a and b call s through http.DefaultTransport. The fault must affect only the
// caller that it names.
func twoCallers(scheme, fault string) func(*World) {
	return func(w *World) {
		http.DefaultTransport.(*http.Transport).TLSClientConfig = &tls.Config{InsecureSkipVerify: true}
		run(w, "s", func(context.Context, *Host) {
			l, _ := net.Listen("tcp", ":80")
			echo := func(w http.ResponseWriter, r *http.Request) {
				fmt.Fprint(w, r.Proto, " ", r.RemoteAddr)
			}
			s := httptest.Server{
				Listener: l, EnableHTTP2: true, Config: &http.Server{Handler: http.HandlerFunc(echo)},
			}
			map[string]func(){"http": s.Start, "https": s.StartTLS}[scheme]()
		})
		protocol := map[string]string{"http": "HTTP/1.1", "https": "HTTP/2.0"}[scheme]
		for i, name := range []string{"a", "b"} {
			run(w, name, func(ctx context.Context, _ *Host) {
				time.Sleep(time.Duration(1+5*i) * 100 * time.Millisecond)
				for ; ctx.Err() == nil; time.Sleep(time.Second) {
					got, err := fetch(scheme + "://s:80")
					switch {
					case !w.during(2.5, 6.9):
					case fault == "cut "+name+" s":
						assert.Error(w, err)
					default: // its own first connection
						assert.Equal(w, fmt.Sprint(protocol, " ", w.ipOf(name), ":30001"), got, err)
					}
				}
			})
		}
	}
}

func TestEachHostHasItsOwnLocalhost(t *testing.T) {
	tcp, _ := realSockets(t)
	require.NoError(t, redirected(t, everyRequest, func(w *World) {
		for i, name := range []string{"a", "b"} {
			run(w, name, func(context.Context, *Host) {
				say := func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, name) }
				go http.ListenAndServe(tcp.String(), http.HandlerFunc(say))
				time.Sleep(time.Duration(1+i) * time.Second)
				got, err := fetch(fmt.Sprint("http://localhost:", tcp.Port))
				assert.Equal(w, name, got, err)
			})
		}
	}))
}

func TestRedirectedDialKeepsItsTimeout(t *testing.T) {
	require.NoError(t, redirected(t, "halt s at 1s for 5s", func(w *World) {
		run(w, "s", func(context.Context, *Host) {})
		run(w, "a", func(context.Context, *Host) {
			time.Sleep(2 * time.Second)
			_, err := net.DialTimeout("tcp", "s:80", time.Second)
			assert.Equal(w, len(w.plan.faults) > 0, errors.Is(err, context.DeadlineExceeded))
		})
	}))
}

func TestSharedConnectionIsSetupError(t *testing.T) {
	err := redirected(t, everyRequest, func(w *World) {
		pool := make(chan net.Conn, 1)
		run(w, "a", func(_ context.Context, h *Host) {
			go correct(h)
			c, _ := net.Dial("tcp", "a:80")
			pool <- c
		})
		run(w, "b", func(context.Context, *Host) { fmt.Fprintln(<-pool) })
	})
	require.ErrorContains(t, err, "b wrote to a connection of a")
	require.NotErrorAs(t, err, new(*failure))
}

func TestAssertedTCPTypeIsSetupError(t *testing.T) {
	err := replayed(t, Options{}, everyRequest, oneProcess(func(h *Host) {
		l, _ := h.Listen("tcp", ":80")
		l.(*net.TCPListener).Close()
	}))
	require.ErrorContains(t, err, noTCPTypes)
	require.NotErrorAs(t, err, new(*failure))
}

func TestServerInSetupIsSetupError(t *testing.T) {
	err := redirected(t, everyRequest, func(*World) { httptest.NewServer(nil) })
	require.ErrorContains(t, err, "belongs to no host")
	require.NotErrorAs(t, err, new(*failure))
}

func TestRefusedLoopbackDialIsExplained(t *testing.T) {
	for to, isLoopback := range map[string]bool{"127.0.0.1": true, "server": false} {
		t.Run(to, func(t *testing.T) {
			err := replayed(t, Options{}, everyRequest, func(w *World) {
				run(w, "server", func(context.Context, *Host) {})
				w.Client("alice", func(_ context.Context, c *Client) {
					for c.Next() {
						c.Do("next", func() (any, error) { return call(c.Host, to, "next") })
					}
				})
			})
			require.ErrorContains(t, err, "Check its address")
			require.Equal(t, isLoopback, strings.Contains(err.Error(), "alice dialed itself"))
		})
	}
}

func TestSecondRegistrationNamesSharedRegistry(t *testing.T) {
	for name, register := range map[string]func(){
		"http": func() { http.Handle("/", http.NotFoundHandler()) },
		"flag": func() { flag.Int("twice", 0, "") },
	} {
		t.Run(name, func(t *testing.T) {
			err := replayed(t, Options{}, "crash a at 1s for 1s", oneProcess(func(*Host) { register() }))
			require.ErrorContains(t, err, "a registry in a package variable")
		})
	}
}
