// Package mutants holds the mutants for mutation testing: known bugs of real implementations of
// Paxos and of commit protocols. Each is a small diff, so the core needs no flags for them.
//
// A file <ID>.diff begins with a header:
//
//	# A03: an acceptor accepts a 2a below its promise
//	# Why it is wrong, on as many lines as that takes.
//	# caught by: Agreement, Consistency
//	# protocol: faster-paxos-commit
//	# with: --registrars 1
//
// "caught by" lists the properties that may kill the mutant; one of them must. An equivalent
// mutant, a change that the protocol allows, has "control" instead. "protocol" defaults to
// paxos-commit, and "with" adds flags to the campaign. A mutant is built with go build -overlay,
// which leaves the sources unchanged.
package mutants
