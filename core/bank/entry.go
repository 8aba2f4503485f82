package bank

import (
	"paxoscommit/core"
	"paxoscommit/core/driver"
)

// The types of the entries that a bank writes to the log of its node.
const (
	entryHeld64   driver.EntryType = 2 // EntryHeld of versions with at most 64 accounts
	EntryApplied  driver.EntryType = 3 // RM, Tx, Val: the outcome is applied
	EntryDropped  driver.EntryType = 4 // RM, Tx, Low: the transaction is forgotten
	EntryBalances driver.EntryType = 6 // RM, Reads: all balances, in a compacted log
	EntryHeld     driver.EntryType = 7 // RM, Tx, Members, Bal, Low, Work, Reads: it is prepared
	entryNamed    driver.EntryType = 8 // EntryHeld with a Branch, which comes first
)

// Entry is a log entry of a bank or of its node. Only the fields that belong to Type are used.
type Entry struct {
	driver.Entry
	Old     bool // format version 1; see databases.restoreLegacyVote
	RM      uint8
	Val     core.Value
	Low     uint32 // low-water mark of Tx's origin and epoch
	Tx      core.TxID
	Members core.Set
	Work    Work
	Bal     core.Ballot
	Branch  uint32  // as in core.Message
	Reads   []int64 // the local balances of Work.Read, in account order
}

// IsOfNode reports whether the entry belongs to the node, and not to a bank.
func (e *Entry) IsOfNode() bool {
	return e.Type == driver.EntryRecord || e.Type == driver.EntryStart
}

// Append appends the entry in the form that ParseEntry reads.
func (e *Entry) Append(dst []byte) []byte {
	if e.IsOfNode() {
		return e.Entry.Append(dst)
	}
	if e.Branch != 0 {
		dst = driver.AppendNumbers(driver.AppendHead(dst, entryNamed, e.Last), uint64(e.Branch))
	} else {
		dst = driver.AppendHead(dst, e.Type, e.Last)
	}
	dst = append(dst, e.RM)
	switch e.Type {
	case EntryHeld:
		dst = driver.AppendNumbers(dst, e.Tx.Word(), uint64(e.Members), uint64(e.Work.From),
			uint64(e.Work.To), uint64(e.Work.Amount))
		for _, a := range e.Work.Read {
			dst = driver.AppendNumbers(dst, uint64(a))
		}
		forUpdate := byte(0)
		if e.Work.ForUpdate {
			forUpdate = 1
		}
		dst = appendBalances(append(dst, 0, forUpdate), e.Reads)
		return driver.AppendNumbers(dst, uint64(e.Bal), uint64(e.Low))
	case EntryApplied:
		return driver.AppendNumbers(append(dst, byte(e.Val)), e.Tx.Word())
	case EntryDropped:
		return driver.AppendNumbers(dst, e.Tx.Word(), uint64(e.Low))
	default: // EntryBalances
		return appendBalances(dst, e.Reads)
	}
}

func appendBalances(dst []byte, list []int64) []byte {
	dst = driver.AppendNumbers(dst, uint64(len(list)))
	for _, n := range list {
		dst = driver.AppendNumbers(dst, uint64(n))
	}
	return dst
}

// ParseEntry reads an entry of this version or an older one. The errors are driver.ErrEntry and
// driver.ErrNewer.
func ParseEntry(b []byte) (e Entry, err error) {
	if isV1(b) {
		return parseV1(b)
	}
	r := driver.NewReader(b)
	first := uint32(0)
	switch e.Type, e.Last = r.Head(); e.Type {
	case EntryHeld, entryNamed:
		if e.Type == entryNamed {
			e.Type, e.Branch = EntryHeld, uint32(r.Number(1<<32-1))
		}
		e.readHeld(&r)
		e.Work.Read, e.Work.ForUpdate = readAccounts(&r), r.Byte() == 1
		e.Reads = readBalances(&r)
		e.Bal, e.Low = core.Ballot(r.Number(1<<32-1)), uint32(r.Number(1<<32-1))
	case EntryDropped:
		e.readShort(&r)
		first = e.Tx.Seq
	case EntryApplied, EntryBalances:
		e.readShort(&r)
	default:
		e.Entry, err = driver.ParseEntry(b)
		return e, err
	}
	if err := r.End(e.Last, first); err != nil {
		return Entry{}, err
	}
	return e, nil
}

// readHeld reads the fields that all versions of EntryHeld start with.
func (e *Entry) readHeld(r *driver.Reader) {
	e.RM, e.Tx, e.Members = r.Byte(), r.Tx(), core.Set(r.Number(1<<64-1))
	e.Work.From, e.Work.To, e.Work.Amount = readAccount(r), readAccount(r), int64(r.Number(1<<63-1))
}

// readShort reads the fields of the other types, which are the same in every format version.
func (e *Entry) readShort(r *driver.Reader) {
	switch e.RM = r.Byte(); e.Type {
	case EntryApplied:
		e.Val, e.Tx = core.Value(r.Byte()), r.Tx()
	case EntryDropped:
		e.Tx, e.Low = r.Tx(), uint32(r.Number(1<<32-1))
	default: // EntryBalances
		e.Reads = readBalances(r)
	}
}

func readAccount(r *driver.Reader) Account { return Account(r.Number(MaxAccounts)) }

// readAccounts reads accounts up to a 0.
func readAccounts(r *driver.Reader) Set {
	var list []Account
	for a := readAccount(r); a != 0; a = readAccount(r) {
		list = append(list, a)
	}
	return SetOf(list...)
}

func readBalances(r *driver.Reader) []int64 {
	var list []int64
	for range r.Number(MaxAccounts) {
		list = append(list, int64(r.Number(1<<64-1)))
	}
	return list
}
