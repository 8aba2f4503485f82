module paxoscommit/simtest/examples/nettest

go 1.26.0

require (
	golang.org/x/net v0.65.0
	paxoscommit v0.0.0
)

replace paxoscommit => ../../..
