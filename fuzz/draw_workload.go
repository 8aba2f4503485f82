package fuzz

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"

	"paxoscommit/checker"
	"paxoscommit/core"
	"paxoscommit/core/bank"
)

// drawWorkload draws the transactions. Half of the runs have one. A third have one or two clients
// with one or two each. A sixth have up to four clients with about six in total. A
// quorum group of five is costly and matters mostly for its quorums, so it has fewer transactions.
// The strategy crowd takes an equal share of each kind.
func (d *drawer) drawWorkload() {
	rng, c := d.rng, d.config
	c.Accounts = c.Layout.RMs + rng.IntN(2)
	clients, least, most, epochLength := 1, 1, 1, 2
	shape := rng.IntN(6)
	if l := &c.Layout; d.rare == usual && cmp.Or(l.Acceptors, l.Replicas, l.Leaders, l.RMs) == 5 {
		shape = min(shape, rng.IntN(6))
	}
	switch shape {
	case 0, 1, 2:
	case 3, 4:
		clients, most = 1+rng.IntN(2), 2
	default:
		clients = [...]int{1, 1, 2, 2, 3, 4}[rng.IntN(6)]
		least, most = 4/clients, 8/clients
		c.Accounts, c.Opening = c.Layout.RMs+rng.IntN(3), 300
		epochLength = 8 // longer epochs exercise the low-water marks
	}
	switch d.rare {
	case largeBalances:
		c.Opening = bank.MaxMoney // every transfer pushes a balance past it
	case manyAccounts:
		c.Accounts = 200
	case longRun: // somewhat longer than a power of two
		least = [...]int{8, 8, 8, 8, 16, 16, 16, 16, 16, 16, 32, 32, 32, 32, 64, 256}[rng.IntN(16)]
		least = max(least/max(d.Clients, 1), 1)
		clients, most, epochLength, c.Opening = 1, least+8+least/8, 8*least, 3000
	case anySize:
		if clients > 1 {
			clients, least, most = d.drawCount(2, core.MaxClients), 1, 1
		}
	default:
		if d.drawsCrowd() {
			d.plan.crowd = true
			clients, least, most = 2+rng.IntN(2), 1, 2
			c.Accounts = c.Layout.RMs
		}
	}
	clients, least, most = cmp.Or(d.Clients, clients), cmp.Or(d.Txns, least), cmp.Or(d.Txns, most)
	c.Accounts = cmp.Or(d.Accounts, c.Accounts)
	// The monitor sees only in the built-in records that the ballots run out.
	c.Layout.LateBallots = c.Layout.Leaders+c.Layout.Replicas > 0 && d.oneIn(32) && d.isBuiltIn
	ownAccounts := d.plan.crowd && d.Accounts == 0
	isAlone := clients*most == 1 || ownAccounts
	d.drawAccounts(isAlone)
	for client := range clients {
		if ownAccounts && client > 0 {
			d.openAccounts()
		}
		txns := least + rng.IntN(most-least+1)
		id := core.TxID{Origin: uint16(client + 1), Seq: d.drawSkipped(txns)}
		for k := range txns {
			if k > 0 && d.Faults&GiveUps != 0 && d.oneIn(epochLength) {
				id = core.TxID{Origin: id.Origin, Epoch: id.Epoch + 1}
			}
			id.Seq++
			c.Txns = append(c.Txns, d.drawTxn(id, isAlone))
		}
	}
}

// lastSeq is the highest sequence number of a client. core.Stranger reserves the next one.
const lastSeq = math.MaxUint32 - 1

// drawSkipped draws how many sequence numbers a client skips. Most skip none. The others reach a
// power of two, or the last number, with one of their transactions.
func (d *drawer) drawSkipped(txns int) uint32 {
	if !d.oneIn(32) && (d.rare != longRun || !d.oneIn(4)) || d.Txns != 0 {
		return 0
	}
	edge := int64(1) << [...]int{4, 6, 7, 8, 15, 16, 31, 32}[d.rng.IntN(8)]
	return uint32(min(max(edge-1-d.rng.Int64N(int64(txns)), 0), lastSeq-int64(txns)))
}

// maxFanOut limits the participants of a transaction in a large layout, times the square of its
// quorum group. The messages of a commit grow about as fast.
const maxFanOut = 64 * 3 * 3

// drawAccounts draws the accounts that the workload uses. In a large layout those are usually a
// few, among them one of the last resource manager.
func (d *drawer) drawAccounts(isAlone bool) {
	l := &d.config.Layout
	d.accounts = d.accounts[:0]
	for a := range bank.Account(d.config.Accounts) {
		d.accounts = append(d.accounts, a+1)
	}
	if l.RMs <= max(5, d.RMs) || len(d.accounts) < l.RMs {
		return
	}
	n := 2 + d.rng.IntN(3)
	if group := max(l.Acceptors, l.Replicas, 1); d.rare == anySize && isAlone {
		n = min(l.RMs, maxFanOut/(group*group))
	}
	slices.Reverse(d.accounts[:l.RMs])
	d.shuffle(d.accounts[1:l.RMs], n-1)
	d.accounts = d.accounts[:n]
}

// openAccounts adds an account to each database, and moves the workload to the new accounts.
func (d *drawer) openAccounts() {
	rms := d.config.Layout.RMs
	d.config.Accounts += rms
	for i := range d.accounts {
		d.accounts[i] += bank.Account(rms)
	}
}

// shuffle moves n random accounts to the front.
func (d *drawer) shuffle(accounts []bank.Account, n int) {
	for i := range n {
		k := i + d.rng.IntN(len(accounts)-i)
		accounts[i], accounts[k] = accounts[k], accounts[i]
	}
}

func (d *drawer) drawTxn(id core.TxID, isAlone bool) checker.Txn {
	rng, c := d.rng, d.config
	t := checker.Txn{ID: id, Work: d.drawWork(isAlone)}
	t.Members = c.MembersOf(t.Work)
	t.RM = pick(rng, t.Members)
	if c.Layout.Registrars > 0 {
		for _, a := range d.accounts {
			t.Optional = t.Optional.With(c.RMOf(a))
		}
		t.Optional &= core.Set(rng.Uint64()|rng.Uint64()) &^ t.Members
		t.Members |= t.Optional
	}
	return t
}

// drawWork draws a read of all accounts, or a transfer. A transaction that has no rival for its
// accounts usually spans all. Others span fewer, so that they do not always conflict, and so do
// those with a registrar, so that some members are optional.
func (d *drawer) drawWork(isAlone bool) bank.Work {
	all := len(d.accounts)
	if d.oneIn(6) {
		return bank.Work{Read: bank.SetOf(d.accounts...)}
	}
	widths := [...]int{1, 1, 1, 2, 2, 3, 3, all}
	if d.config.Layout.Registrars > 0 {
		widths = [...]int{1, 1, 1, 1, 2, 2, 2, all}
	} else if isAlone {
		widths = [...]int{1, 1, 2, all, all, all, all, all}
	}
	n := min(widths[d.rng.IntN(len(widths))], all)
	d.shuffle(d.accounts, n)
	w := bank.Work{From: d.accounts[0], To: d.accounts[min(1, n-1)]}
	w.Amount = [...]int64{20, 20, 60, 60, 100, 120}[d.rng.IntN(6)]
	if n > 2 {
		w.Read, w.ForUpdate = bank.SetOf(d.accounts[2:n]...), true
	}
	return w
}

// pick returns a random element of a set, which must not be empty.
func pick(rng *rand.Rand, s core.Set) uint8 {
	for range rng.IntN(s.Len()) {
		s &= s - 1
	}
	return s.First()
}
