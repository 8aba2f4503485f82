// Package simtest is deterministic simulation testing for Go services. It runs the unchanged
// processes of a distributed system in one test, in virtual time, and injects crashes, network
// partitions and disk faults. It checks that the clients' history is linearizable, and that the
// system recovers. A failure is minimized, and printed as a timeline and a regression test.
//
//	func TestStore(t *testing.T) {
//		simtest.Check(t, simtest.Options{Model: history.ModelRegister}, func(w *simtest.World) {
//			// This runs again after each crash.
//			w.Process("store", func(ctx context.Context, h *simtest.Host) error {
//				l, err := h.Listen("tcp", ":80")
//				if err != nil {
//					return err
//				}
//				return http.Serve(l, store.Open(h.Log("values")))
//			})
//			w.Client("alice", func(ctx context.Context, c *simtest.Client) {
//				web := &http.Client{Transport: &http.Transport{DialContext: c.DialContext}}
//				for c.Next() {
//					c.Do(simtest.Op{F: "read", Key: "x"}, func() (any, error) {
//						return get(web, "http://store/x")
//					})
//				}
//			})
//		})
//	}
//
// The guide is docs/testing/simtest.md.
//
// # Requirements on the service
//
//   - It takes its listener and its dialer from its configuration, and also its file system if
//     durability is to be tested. Options.RedirectNet connects a service that calls package net.
//   - It returns soon after its context is done, or its listener is closed.
//   - It holds no mutex while it sleeps or waits for the network, because virtual time stalls while
//     a goroutine waits for a mutex. A stall is reported. The runtime overlay (command
//     simtest/overlay) lifts this restriction.
//
// # What is simulated
//
// Time, TCP, [Host.FS] and [Host.Log] are simulated. The clock starts just after the next midnight,
// so that certificates are valid. A packet is delayed by up to a millisecond, and occasionally by
// 200 ms. Everything else is real: goroutines, memory, and the files in [Host.Dir]. Package
// variables are shared by all processes of a run, and survive their crashes.
//
// The seed determines faults, delays, math/rand and crypto/rand.Reader. It determines goroutine
// scheduling and math/rand/v2 only with the overlay.
package simtest
