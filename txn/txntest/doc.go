// Package txntest helps to test code that uses package txn.
//
// PostgreSQL and MariaDB start a throwaway database server for one test, on Unix systems. They need
// the server binaries, for example from `apt-get install postgresql mariadb-server`, and no
// container runtime. The environment variable SERVERS_PATH lists directories to search first: use
// it to select another version, or MySQL in place of MariaDB.
//
// CheckResourceManager is the conformance suite for implementations of txn.ResourceManager.
package txntest
