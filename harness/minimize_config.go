package harness

import (
	"paxoscommit/checker"
	"paxoscommit/core"
	"paxoscommit/core/bank"
)

// configChange makes a configuration smaller. It also rewrites the actions of the old configuration for
// the new one.
type configChange struct {
	old   *Config
	cfg   Config
	roles [core.NumRoleKinds][core.MaxRMs + 1]uint8 // new number by old number; 0 is gone
	txns  []core.TxID                               // new id by old index; zero is gone
	nodes [][]core.NodeID                           // new nodes by old node

	replicas [core.MaxReplicas + 1]uint8 // new number by old number, of the replicas of every role

	merges bool // the new configuration has one role in place of several
	split  int  // from this transaction on another client asks; 0 if the client stays one
}

// newChange returns a change that changes nothing yet.
func newChange(c *Config) *configChange {
	g := &configChange{old: c, cfg: *c}
	for k := range g.roles {
		for id := range g.roles[k] {
			g.roles[k][id] = uint8(id)
		}
	}
	for k := range g.replicas {
		g.replicas[k] = uint8(k)
	}
	for i := range c.Txns {
		g.txns = append(g.txns, c.Txns[i].ID)
	}
	g.nodes = make([][]core.NodeID, c.Layout.Nodes+1)
	for n := range g.nodes {
		g.nodes[n] = []core.NodeID{core.NodeID(n)}
	}
	return g
}

// setWork gives every transaction new work. It calls f with the index and the old work. If f
// returns false, the transaction is left out. A client without a transaction is left out too.
func (g *configChange) setWork(f func(i int, w bank.Work) (bank.Work, bool)) {
	g.cfg.Txns = nil
	g.txns = g.txns[:0]
	var last, before core.TxID // in the new and in the old numbering
	for i := range g.old.Txns {
		t := g.old.Txns[i]
		w, ok := f(i, t.Work)
		if !ok {
			g.txns = append(g.txns, core.TxID{})
			continue
		}
		switch {
		case t.ID.Origin != before.Origin || i == g.split:
			last = core.TxID{Origin: last.Origin + 1}
		case t.ID.Epoch != before.Epoch:
			last = core.TxID{Origin: last.Origin, Epoch: last.Epoch + 1}
		}
		last.Seq++
		before = t.ID
		members := g.cfg.MembersOf(w)
		rm := g.roles[core.RM][t.RM]
		if rm == 0 || !members.Has(rm) {
			rm = members.First()
		}
		optional := g.instances(t.Optional) &^ members
		g.cfg.Txns = append(g.cfg.Txns, checker.Txn{
			ID: last, RM: rm, Members: members | optional, Optional: optional, Work: w,
		})
		g.txns = append(g.txns, last)
	}
}

// splitClient lets another client ask for transaction i and those that follow it.
func splitClient(c *Config, i int) *configChange {
	g := newChange(c)
	if i > 0 && c.Txns[i].ID.Origin == c.Txns[i-1].ID.Origin && c.Clients() < core.MaxClients {
		g.split = i
	}
	g.setWork(func(_ int, w bank.Work) (bank.Work, bool) { return w, true })
	return g
}

// dropTxn leaves out transaction i.
func dropTxn(c *Config, i int) *configChange {
	g := newChange(c)
	g.setWork(func(j int, w bank.Work) (bank.Work, bool) { return w, j != i })
	return g
}

// changeTxn replaces the work of transaction i.
func changeTxn(c *Config, i int, work bank.Work) *configChange {
	g := newChange(c)
	g.setWork(func(j int, w bank.Work) (bank.Work, bool) {
		if j == i {
			return work, true
		}
		return w, true
	})
	return g
}

// dropOptional removes an optional member from transaction i.
func dropOptional(c *Config, i int, rm uint8) *configChange {
	g := splitClient(c, 0)
	t := &g.cfg.Txns[i]
	t.Optional, t.Members = t.Optional.Without(rm), t.Members.Without(rm)
	return g
}

// within replaces the accounts of some work. Those for which account returns 0 are left out. If a
// transfer has one account left, it becomes a transfer from that account to itself. If no account
// is left, within returns false.
func within(w bank.Work, account func(bank.Account) bank.Account) (bank.Work, bool) {
	if w.Read != "" {
		var list []bank.Account
		for _, a := range w.Read {
			if a = account(a); a != 0 {
				list = append(list, a)
			}
		}
		return bank.Work{Read: bank.SetOf(list...)}, len(list) > 0
	}
	from, to := account(w.From), account(w.To)
	if from == 0 {
		from = to
	}
	if to == 0 {
		to = from
	}
	return bank.Work{From: from, To: to, Amount: w.Amount}, from != 0
}

// dropRoles takes roles of one kind out of the layout. Role into takes over their actions. If into
// is 0, their actions are left out.
func dropRoles(c *Config, kind core.RoleKind, gone core.Set, into uint8) *configChange {
	g := newChange(c)
	g.merges = into != 0
	n := renumber(g.roles[kind][:c.Layout.Count(kind)+1], gone)
	for s := gone; s != 0 && into != 0; s &= s - 1 {
		g.roles[kind][s.First()] = g.roles[kind][into]
	}
	g.roles[core.Resource] = g.roles[core.RM]
	g.cfg.Layout.SetCount(kind, n)
	g.place(func(r core.Role) bool { return r.Kind == kind && gone.Has(r.ID) })
	if into != 0 {
		to := c.Layout.NodeOf(core.Role{Kind: kind, ID: into})
		for s := gone; s != 0; s &= s - 1 {
			if n := c.Layout.NodeOf(core.Role{Kind: kind, ID: s.First()}); g.nodes[n] == nil {
				g.nodes[n] = g.nodes[to]
			}
		}
	}
	if kind == core.RM {
		g.moveAccounts()
	}
	return g
}

// dropReplicas takes replicas of every role out of the layout.
func dropReplicas(c *Config, gone core.Set) *configChange {
	g := newChange(c)
	g.cfg.Layout.Replicas = renumber(g.replicas[:c.Layout.Replicas+1], gone)
	g.place(func(r core.Role) bool { return r.Replica > 0 && gone.Has(r.Replica) })
	return g
}

// renumber gives new numbers, from 1 on, to the roles that are left, and returns how many those
// are.
func renumber(numbers []uint8, gone core.Set) int {
	next := 0
	for id := 1; id < len(numbers); id++ {
		numbers[id] = 0
		if !gone.Has(uint8(id)) {
			next++
			numbers[id] = uint8(next)
		}
	}
	return next
}

// clearLayout removes every role from its node.
func (g *configChange) clearLayout() *core.Layout {
	clear(g.nodes)
	l := &g.cfg.Layout
	*l = core.Layout{Sizes: l.Sizes, Options: l.Options}
	return l
}

// place puts each role that is left on the node where it was. Nodes without a role are left out.
func (g *configChange) place(gone func(core.Role) bool) {
	old := &g.old.Layout
	l := g.clearLayout()
	roles := old.AppendRoles(nil)
	for n := core.NodeID(1); int(n) <= old.Nodes; n++ {
		node := core.NodeID(l.Nodes + 1)
		for _, r := range roles {
			of := r
			if of.Kind == core.Resource {
				of.Kind = core.RM
			}
			if old.NodeOf(r) == n && !gone(of) {
				r.ID, r.Replica = g.roles[r.Kind][r.ID], g.replicas[r.Replica]
				l.Place(r, node)
				g.nodes[n] = []core.NodeID{node}
			}
		}
	}
}

// moveAccounts gives new numbers, as low as possible, to the accounts that transactions touch. Each
// stays with its resource manager, which may have a new number too.
func (g *configChange) moveAccounts() {
	var used []bank.Account
	for i := range g.old.Txns {
		for a := range g.old.Txns[i].Work.Accounts {
			used = append(used, a)
		}
	}
	account := make([]bank.Account, g.old.Accounts+1)
	var next [core.MaxRMs + 1]int
	g.cfg.Accounts = 1
	for _, old := range bank.SetOf(used...) {
		rm := g.roles[core.RM][g.old.RMOf(old)]
		a := next[rm]*g.cfg.Layout.RMs + int(rm)
		if rm == 0 || a > bank.MaxAccounts {
			continue
		}
		next[rm]++
		account[old] = bank.Account(a)
		g.cfg.Accounts = max(g.cfg.Accounts, a)
	}
	g.setWork(func(_ int, w bank.Work) (bank.Work, bool) {
		return within(w, func(a bank.Account) bank.Account { return account[a] })
	})
}

// dropAccounts leaves out the accounts that no transaction touches.
func dropAccounts(c *Config) *configChange {
	g := newChange(c)
	g.moveAccounts()
	return g
}

// setApart puts every role on a node of its own.
func setApart(c *Config) *configChange {
	g := newChange(c)
	old := &c.Layout
	l := g.clearLayout()
	for _, r := range old.AppendRoles(nil) {
		l.Place(r, core.NodeID(l.Nodes+1))
		n := old.NodeOf(r)
		g.nodes[n] = append(g.nodes[n], core.NodeID(l.Nodes))
	}
	return g
}

// isAllowed tells whether the protocol accepts the smaller system. If the old system is within the
// limits of the protocol, the new one must be too. Otherwise the counterexample would be in a
// system for which the protocol promises nothing.
func (g *configChange) isAllowed() bool {
	least, most := g.cfg.Protocol.Limits()
	return g.cfg.Protocol.Validate(&g.cfg.Layout) == nil &&
		(g.cfg.Layout.Check(least, most) == nil || g.old.Layout.Check(least, most) != nil)
}

func isApart(l *core.Layout) bool { return l.Nodes == l.Roles() }

// rewrite appends the actions as the new configuration names them. It leaves out an action whose
// role or transaction is gone.
func (g *configChange) rewrite(dst, actions []Action) []Action {
	var begun [core.MaxClients + 1]core.TxID // the last, by client
	var gaveUp [core.MaxClients + 1]bool
	for i := range actions {
		a := actions[i]
		switch a.Type.of() {
		case aClient:
			last := &begun[a.Role.ID]
			last.Origin = uint16(a.Role.ID)
			if a.Type == Begin {
				*last = g.old.next(*last, gaveUp[a.Role.ID])
			}
			gaveUp[a.Role.ID] = a.Type == GiveUp
			tx := g.tx(*last)
			if tx == (core.TxID{}) {
				continue
			}
			a.Role.ID = uint8(tx.Origin)
		case aMessage:
			if !g.message(&a.Msg) {
				continue
			}
		case aTimer:
			a.Timer.Tx = g.tx(a.Timer.Tx)
			a.Timer.Role = g.role(a.Timer.Role, a.Timer.Tx)
			if a.Timer.Role.ID == 0 || a.Timer.Tx.Seq == 0 && actions[i].Timer.Tx.Seq != 0 {
				continue
			}
		case aNode:
			for _, n := range g.nodes[a.Node] {
				a.Node = n
				dst = append(dst, a)
			}
			continue
		default:
		}
		dst = append(dst, a)
	}
	return dst
}

// role returns the new name of a role. A client has its number from the new transaction tx.
func (g *configChange) role(r core.Role, tx core.TxID) core.Role {
	if r.Kind == core.Client {
		return core.Role{Kind: r.Kind, ID: uint8(tx.Origin)}
	}
	if r.Replica > 0 && g.replicas[r.Replica] == 0 {
		return core.Role{}
	}
	r.ID, r.Replica = g.roles[r.Kind][r.ID], g.replicas[r.Replica]
	return r
}

func (g *configChange) tx(tx core.TxID) core.TxID {
	for i := range g.old.Txns {
		if g.old.Txns[i].ID == tx {
			return g.txns[i]
		}
	}
	return core.TxID{}
}

func (g *configChange) message(m *core.Message) bool {
	isAbout := m.Tx.Seq != 0 // a transaction, and not all of them
	m.Tx = g.tx(m.Tx)
	m.Renumber(func(r core.Role) core.Role { return g.role(r, m.Tx) }, g.instances)
	m.Bal, m.MBal = g.ballot(m.Bal), g.ballot(m.MBal)
	return m.From.ID != 0 && m.To.ID != 0 && (m.Tx.Seq != 0 || !isAbout)
}

// ballot returns the ballot of the same attempt by the same leader or replica, whose number may be
// new.
func (g *configChange) ballot(b core.Ballot) core.Ballot {
	owners, left, number := g.old.Layout.Leaders, g.cfg.Layout.Leaders, g.roles[core.Leader][:]
	if owners == 0 {
		owners, left, number = g.old.Layout.Replicas, g.cfg.Layout.Replicas, g.replicas[:]
	}
	if b == 0 || owners == 0 {
		return b
	}
	owner := number[core.BallotOwner(owners, b)]
	if owner == 0 {
		return b
	}
	return (b-1)/core.Ballot(owners)*core.Ballot(left) + core.Ballot(owner)
}

func (g *configChange) instances(s core.Set) core.Set {
	var t core.Set
	for ; s != 0; s &= s - 1 {
		if id := g.roles[core.RM][s.First()]; id != 0 {
			t = t.With(id)
		}
	}
	return t
}
