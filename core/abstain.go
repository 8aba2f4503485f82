package core

// A server that replaces one with a lost disk does not know what its predecessor promised. So it
// abstains from the transactions of all earlier clients, as if it had crashed permanently, and
// participates only for later ones. Its log starts with a Stranger record for each client that may
// have begun earlier.

// lastSeq is the highest sequence number that a TxID can have. No client uses it.
const lastSeq = 1<<32 - 1

// Stranger returns the abstention record that makes an acceptor or a leader ignore all transactions
// of tx's origin and epoch.
func Stranger(r Role, tx TxID) Record {
	tx.Seq = lastSeq
	return Record{Type: RecordForget, Role: r, Tx: tx, Low: tx.Seq, Members: SetOf(1)}
}

// IsStranger reports whether an abstention record covers tx's origin and epoch; see Stranger.
func (f *Finished) IsStranger(tx TxID) bool { return f.Low(tx) == lastSeq }
