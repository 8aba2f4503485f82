// Package raftbench benchmarks other consensus libraries, for comparison on the same machine.
package raftbench
