package txn

// growStack enlarges the stack of a new goroutine while that is cheap, because it has few frames.
// Growing it in steps deep inside a driver took 12% of the processor time in Paxos Commit mode,
// which starts four goroutines for a transfer.
//
//go:noinline
func growStack() {
	var frame [8 << 10]byte
	useFrame(frame[:])
}

//go:noinline
func useFrame([]byte) {}
