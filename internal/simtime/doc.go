// Package simtime is a deterministic simulator. It runs the processes of a service in one
// testing/synctest bubble: their goroutines and timers are real, and their network, disks and clock
// are simulated. It knows nothing about the service, and imports nothing from this module. Package
// simtest is its public interface.
//
//	err := simtime.Run(t, func(t *testing.T) {
//		w := simtime.New(seed, time.Minute, faults)
//		for _, name := range []string{"a", "b", "c"} {
//			w.Process(name, func(ctx context.Context, h *simtime.Host) { // again after each crash
//				store.Run(ctx, store.Config{Listen: h.Listen, Dial: h.DialContext, Log: h.OpenLog})
//			})
//		}
//		...
//		stopErr = w.Stop()
//	})
//
// Each start of a process is an incarnation ([Host.Life]). A packet always takes time, because
// otherwise a busy loop would stop the clock. What a process sent before its crash may still
// arrive.
//
// # Requirements on a program
//
//   - It takes its network and its log from its configuration.
//   - All its goroutines exit soon after its context is done. Any that do not are reported.
//   - It never waits for a mutex whose owner sleeps, or waits for the disk or the network. The
//     clock of a bubble stands still meanwhile. It advances while goroutines wait for channels.
//
// # Determinism
//
// Every random number is a function of the seed, a name, and the virtual time of the draw, so a run
// changes little when a fault is removed. The seed does not determine the order of runnable
// goroutines, or Go's own random numbers. The runtime overlay (command simtest/overlay) makes those
// deterministic too.
package simtime
