// Package require implements the subset of testify's require that the tests of package fuzz use.
// They avoid testify because it links net/http. go test -fuzz instruments every package of a test
// binary and scans all coverage counters after each input, so with testify an input of
// FuzzPaxosCommit costs 2.6 times as much.
package require
