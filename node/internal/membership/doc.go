// Package membership is the durable record of what one server knows about its cluster: the store ID
// of each server, the ID ranges given to clients, the log positions and addresses of its peers, and
// the identity of each database. It does no network I/O.
//
// A store ID is a random name that a data directory gets when it is created. An ID range is the
// upper half of a transaction ID; one client uses it.
//
// A Store keeps these invariants. docs/internals/membership.md has the full list, with the parts
// that package server contributes.
//
//   - M1: a peer's store ID changes only through ReplacePeer.
//   - M2: no method reports a fact before its record is durable, except a peer's log position.
//   - M3: a store that has joined the cluster does not open without its transaction log.
//   - M4: a peer's log position only grows, until the peer is replaced.
//   - M5: an ID range is registered at most once.
//   - M7: a replacement server abstains for every ID range that is older than its store ID.
//   - M11: a database number stays bound to one database.
//   - M14: a replaced store ID is never accepted again.
package membership
