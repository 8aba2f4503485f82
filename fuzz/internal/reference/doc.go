// Package reference contains only tests: model-based property tests, driven by rapid, that compare
// machines and the simulator with simple reference models. For example, an acceptor may send only
// what a literal transcription of the acceptor in PaxosCommit.tla could send, and a run must end
// with the balances that its outcomes imply.
//
// These tests are not in package fuzz, because go test -fuzz instruments everything in a test
// binary. Linking rapid and its dependencies would make each input of FuzzPaxosCommit 50% more
// expensive.
package reference
