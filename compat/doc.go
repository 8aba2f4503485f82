// Package compat holds this version against what earlier versions promised to their users.
//
//   - promised lists the public interface: api.txt the exported names, command.txt and doubts.txt
//     the flags, exit codes and JSON fields of the commands, and server.txt what a running server
//     reports, metrics included.
//   - guides is a module of its own, as a user writes it after the guides, with tests that older
//     versions have generated.
//   - testdata holds what older versions have stored. What they have stored in databases is in
//     txn/testdata/stored, because only that module has the drivers.
//
// The tests of this package name each line that is broken. docs/reference/compatibility.md tells users what they
// may rely on.
//
// For a release type
//
//	go run ./compat/keep VERSION
//
// It adds what is new to the lists, and what this version stores to testdata. It never removes a
// line. Without VERSION it adds to the lists only.
package compat
