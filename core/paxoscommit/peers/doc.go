// Package peers benchmarks other consensus libraries, for comparison on the same machine. It is a
// separate module, so that they do not become dependencies of paxoscommit.
package peers
