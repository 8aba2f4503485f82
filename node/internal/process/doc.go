// Package process runs the state machines of package core in real time. It supplies what their
// contract requires: an event loop, timers and a write-ahead log.
//
// # Durability
//
// A step's records are appended to the log, and its gated messages are held until those records are
// durable. Another goroutine syncs all pending records with one fsync (group commit). Its
// completion is an event, which releases the messages. A process whose log fails stops, because it
// cannot know what is durable.
//
// A log that has grown too long is compacted before the next sync. So startup time depends on the
// state that a process retains, and not on how long it has run.
package process
