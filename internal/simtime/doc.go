// Package simtime runs the processes of a service in virtual time, in one bubble of
// testing/synctest: their goroutines, connections and timers are real, and their network, disks and
// clock are not. It knows nothing of what they do, and imports nothing of this module. The package
// simtest offers it to other services.
//
//	err := simtime.Run(t, func(t *testing.T) {
//		w := simtime.New(seed, time.Minute, faults)
//		for _, name := range []string{"a", "b", "c"} {
//			w.Process(name, func(ctx context.Context, h *simtime.Host) { // again after each crash
//				store.Run(ctx, store.Config{Listen: h.Listen, Dial: h.DialContext, Log: h.OpenLog})
//			})
//		}
//		...
//		wrong = w.Stop()
//	})
//
// # What a program needs
//
//   - It takes its network and its log from its configuration.
//   - It ends soon after its context does, with all its goroutines. One that does not is reported.
//   - It waits for no mutex whose owner sleeps, or waits for a disk or the network. The clock of a
//     bubble stands still meanwhile. It moves on while goroutines wait for channels.
//
// # What is simulated
//
//	world.go       events, the schedule of faults, and random numbers
//	process.go     crashes and restarts, and what becomes of a crashed life
//	fault.go       the kinds of faults, and their text
//	choice.go      random faults
//	link.go        delays, partitions and held connections
//	socket.go      listening and dialing
//	conn.go        TCP connections
//	file.go        the calls of the file system
//	durability.go  what a crash leaves of unsynced data and directory entries
//	log.go         logs of whole entries, for node/server
//	dir.go         directories of real files
//	shorten.go     shrinking
//	run.go         the bubble, and the goroutines that leak from it
//
// A message always takes time. Without this a busy loop would stop the clock. What a process has
// sent before it died may still arrive.
//
// # Determinism
//
// All random numbers follow from the seed, a name, and the time at which they are drawn. So a run
// changes little when a fault is left out. Two things do not follow from the seed: the order of
// goroutines that could all go on, and Go's own random numbers. To fix these too, run the tests
// with changed copies of files of Go's runtime. The command simtest/overlay makes them.
package simtime
