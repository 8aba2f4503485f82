// Package coordinator implements atomic commit with a single transaction manager, as state machines
// under the contract of package core. Packages twophase and threephase share it, and document the
// guarantees of their protocols.
package coordinator
