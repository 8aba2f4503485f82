// Command paxoscommit fuzzes and model-checks atomic commit protocols, checks histories for
// linearizability, and runs Paxos Commit servers.
package main

import "paxoscommit/cmd"

func main() { cmd.Main() }
