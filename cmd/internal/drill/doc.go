// Package drill runs single-fault scenarios. It simulates one transaction up to a chosen message,
// injects one crash or partition, and reports whether each surviving resource manager commits,
// aborts or blocks. Crashes are permanent (fail-stop), and partitions do not heal.
package drill
