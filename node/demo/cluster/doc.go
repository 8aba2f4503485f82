// Package cluster runs fault-injection tests against real processes. It starts a cluster of nodes,
// and clients that transfer money. It relays all messages, and drops, duplicates and delays some.
// It partitions nodes, kills them with SIGKILL, and restarts them. Then it stops the faults, and
// lets every process finish.
//
// # What is checked
//
// Each round is checked by the same checker.Monitor as a simulated run. The monitor sees every
// message. Before each message it reads the sender's log, because a message may reveal only what is
// already logged. So it sees each cause before its effect, as in a simulation. A kill loses the
// records that the process has not written yet, and the monitor knows whether another process has
// learned of them. A record that was written but not synced survives a SIGKILL; only a power
// failure would lose it.
//
// The clients' history goes through both linearizability checkers of package history. At the end of
// a round every node is running, so a client without a response or an in-doubt resource manager
// violates NonBlocking.
package cluster
