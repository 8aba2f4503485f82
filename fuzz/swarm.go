package fuzz

import (
	"cmp"
	"encoding/binary"
	"math/rand/v2"

	"paxoscommit/checker"
	"paxoscommit/core"
	"paxoscommit/core/bank"
	"paxoscommit/harness"
)

// plan holds the swarm parameters of a run: everything that is drawn besides its configuration.
type plan struct {
	steps       int                            // maximum number of steps before settle
	weights     [harness.NumActionTypes]uint32 // relative frequency of each action type
	deck        deck                           // action types to draw from, by weight
	crashable   core.Set                       // nodes that may crash, by bitOf
	slow        core.Set                       // nodes whose deliveries are mostly deferred, by bitOf
	slowTypes   core.Set                       // message types for which they are slow; 0 means all
	phaseLength int                            // if positive, steps per duel phase: see drawDuel
	late        [core.NumMsgTypes]uint8        // deliveries deferred, out of 16, by message type
	remote      bool                           // clients have high latency: see runner.isBusy
	idle        [core.NumRoleKinds]uint8       // retry timers deferred, out of 16, by role
	newest      int                            // bias of deliveries toward new messages: 0 to 2
	due         bool                           // no leader has taken over in this phase of a duel
	customSeed  uint64                         // see customTypeBits
	trap        core.Set                       // message types whose sender usually crashes
	stop        harness.ActionType             // how it crashes: Crash or Die
	rare        rarity
}

// rarity selects an extreme configuration. Few runs have one, because such runs are slow and seldom
// find a bug. It consumes no random number, so it does not affect the other runs.
type rarity uint8

const (
	usual         rarity = iota
	largeBalances        // balances above the maximum amount
	manyAccounts         // 200 accounts
	longClient           // one client with many transactions
	fewBallots           // only six ballot numbers are left
	manyRMs              // 33 resource managers
)

// rarityOf returns the extreme configuration of run i, if any. One run in 256 has one of the first
// four, and one in 4,096 has manyRMs.
func rarityOf(seed, i uint64) rarity {
	switch h := digest(i, seed); {
	case h%256 == 1:
		return largeBalances + rarity(h>>8%4)
	case h%4096 == 2:
		return manyRMs
	default:
		return usual
	}
}

// lateness returns how many of 16 delivery attempts are deferred for a message type.
func (p *plan) lateness(t core.MsgType) uint8 {
	if int(t) < len(p.late) {
		return p.late[t]
	}
	return [...]uint8{0, 0, 0, 0, 0, 12, 14, 15}[p.customTypeBits(t)%8]
}

// traps reports whether a crashable node usually crashes right after sending a message of type t.
func (p *plan) traps(t core.MsgType) bool {
	if int(t) < len(p.late) {
		return p.trap.Has(uint8(t))
	}
	return p.trap != 0 && p.customTypeBits(t)>>8%2 == 0
}

// customTypeBits returns the random bits that determine how a custom message type is treated. They
// differ by type and run, and consume no random number.
func (p *plan) customTypeBits(t core.MsgType) uint64 { return digest(uint64(t), p.customSeed) }

// bitOf returns the bit that represents a node in the sets of a plan. Beyond 64 nodes, several
// share a bit.
func bitOf(n core.NodeID) uint8 { return uint8((n-1)%64) + 1 }

// drawer draws the runs of a campaign. It caches the limits and capabilities that the protocol
// reports.
type drawer struct {
	*Options
	counts      [5]size
	least, most core.Sizes // the limits of the protocol
	numOptions  int        // the protocol's number of options
	mayLog      bool       // databases may be stored in their nodes' logs
	maySwitch   bool       // a resource manager may fail over to a second process
}

func newDrawer(o *Options) drawer {
	d := drawer{Options: o, counts: o.sizes(), numOptions: len(o.Protocol.Options())}
	d.least, d.most = o.Protocol.Limits()
	k, keeps := o.Protocol.(core.Keeper)
	d.mayLog = !core.IsRowKeeper(o.Protocol) && (!keeps || k.Keeps() == 0)
	d.maySwitch = o.Possible()&Switches != 0
	return d
}

// draw generates the configuration and the plan of a run from rng. Each run gets its own sizes,
// faults and weights (Groce et al., "Swarm Testing", 2012).
func (o *drawer) draw(rng *rand.Rand, c *harness.Config, p *plan) error {
	if o.Coverage != nil {
		o.drawWithin(rng, c, p)
		return nil
	}
	txns := c.Txns[:0]
	*c = harness.Config{} // a literal with fields would be copied, and Config is large
	c.Protocol, c.Timing, c.Opening, c.Txns = o.Protocol, o.timing(), 100, txns
	c.MayDie = o.MayDie
	if err := o.drawLayout(rng, &c.Layout, p.rare); err != nil {
		return err
	}
	o.drawTxns(rng, c, p)
	o.drawFaults(rng, c, p)
	if c.Layout.Replicas == 0 {
		o.drawDatabases(rng, c, p)
	}
	p.deal()
	return nil
}

// drawDatabases draws the database mode. In a quarter of the runs the databases are stored in their
// nodes' logs. In another quarter, resource managers may fail over between two processes.
func (o *drawer) drawDatabases(rng *rand.Rand, c *harness.Config, p *plan) {
	switch rng.IntN(4) {
	case 0:
		c.InLog = o.mayLog
	case 1:
		if o.maySwitch {
			c.Budget[harness.Switch] = 1 + rng.IntN(harness.Switch.Kind().Most)
			p.weights[harness.Switch] = 1 + rng.Uint32N(8)
			if rng.IntN(2) == 0 {
				c.PromiseLess()
			}
		}
	default:
	}
}

// drawWithin uses the configuration of the coverage's model. The model has no budgets for drops and
// duplicates, so those are drawn as usual.
func (o *drawer) drawWithin(rng *rand.Rand, c *harness.Config, p *plan) {
	world := o.Coverage.Config()
	*c = world
	o.drawFaults(rng, c, p)
	p.deal()
	world.Budget[harness.Drop] = c.Budget[harness.Drop]
	world.Budget[harness.Duplicate] = c.Budget[harness.Duplicate]
	c.Budget = world.Budget
}

// drawLayout draws the role counts, their placement on nodes, and the protocol's options. If the
// protocol rejects the result, it falls back to one node per role and no options.
func (o *drawer) drawLayout(rng *rand.Rand, l *core.Layout, rare rarity) error {
	sizes := o.drawSizes(rng)
	if rare == manyRMs && o.RMs == 0 {
		sizes.RMs = min(max(33, o.least.RMs), o.most.RMs)
	}
	if err := l.Apart(sizes); err != nil {
		return err
	}
	if rng.IntN(4) == 0 && !o.Apart {
		placeTogether(rng, l)
	}
	for i := range o.numOptions {
		if rng.IntN(2) == 0 {
			l.Options |= 1 << i
		}
	}
	if o.Protocol.Validate(l) == nil {
		return nil
	}
	if err := l.Apart(l.Sizes); err != nil {
		return err
	}
	return o.Protocol.Validate(l)
}

// drawSizes draws the numbers of roles that the options do not fix.
func (o *drawer) drawSizes(rng *rand.Rand) core.Sizes {
	var n [5]int
	for i := range o.counts {
		s := &o.counts[i]
		n[i] = cmp.Or(s.fixed, s.least)
		if s.fixed == 0 && s.least < s.most {
			n[i] = s.clamp(s.odds[rng.IntN(s.few)])
			if s.rare > 0 && rng.IntN(rareRuns) == 0 {
				n[i] = s.clamp(s.rare)
			}
		}
	}
	return core.Sizes{
		RMs: n[0], Acceptors: n[1], Leaders: n[2], TMs: o.least.TMs, Registrars: n[3], Replicas: n[4],
	}
}

// placeTogether colocates the roles on a few nodes, keeping the replicas of a role apart where
// possible.
func placeTogether(rng *rand.Rand, l *core.Layout) {
	nodes := 1 + rng.IntN(max(l.RMs, l.Acceptors, l.Replicas))
	l.Nodes = 0
	var buf [64]core.Role
	for _, r := range l.AppendRoles(buf[:0]) {
		i := int(r.ID) - 1 + max(int(r.Replica)-1, 0)
		l.Place(r, core.NodeID(i%nodes+1))
	}
}

// drawTxns draws the workload. Half of the runs have one transaction. A third have one or two
// clients with one or two transactions each. A sixth have up to four clients with about six in
// total. If clients may give up, some continue in a new epoch.
func (o *drawer) drawTxns(rng *rand.Rand, c *harness.Config, p *plan) {
	c.Accounts = c.Layout.RMs + rng.IntN(2)
	clients, least, most, epochs := 1, 1, 1, 2
	switch rng.IntN(6) {
	case 0, 1, 2:
	case 3, 4:
		clients, most = 1+rng.IntN(2), 2
	default:
		clients = [...]int{1, 2, 2, 3, 3, 4}[rng.IntN(6)]
		least, most = 4/clients, 8/clients
		c.Accounts, c.Opening = 1+rng.IntN(4), 300
		epochs = 8 // longer epochs exercise the low-water marks
	}
	switch p.rare {
	case largeBalances:
		c.Opening = bank.MaxMoney // every transfer pushes a balance past it
	case manyAccounts:
		c.Accounts = 200
	case longClient: // compacts often, and logs more than the open transactions
		clients, least, most = 1, 8, 16
	case fewBallots:
		c.Layout.LateBallots = c.Layout.Leaders+c.Layout.Replicas > 0
	default:
	}
	if o.Clients != 0 {
		clients = o.Clients
	}
	if o.Txns != 0 {
		least, most = o.Txns, o.Txns
	}
	if o.Accounts != 0 {
		c.Accounts = o.Accounts
	}
	for client := range clients {
		id := core.TxID{Origin: uint16(client + 1)}
		for range least + rng.IntN(most-least+1) {
			if id.Seq > 0 && o.Faults&GiveUps != 0 && rng.IntN(epochs) == 0 {
				id = core.TxID{Origin: id.Origin, Epoch: id.Epoch + 1}
			}
			id.Seq++
			c.Txns = append(c.Txns, drawTxn(rng, c, id))
		}
	}
}

func drawTxn(rng *rand.Rand, c *harness.Config, id core.TxID) checker.Txn {
	t := checker.Txn{ID: id}
	account := func() bank.Account { return bank.Account(1 + rng.IntN(c.Accounts)) }
	if rng.IntN(4) == 0 {
		t.Work = bank.Work{Read: bank.FullSet(c.Accounts)}
	} else {
		amount := [...]int64{20, 60, 120}[rng.IntN(3)]
		t.Work = bank.Work{From: account(), To: account(), Amount: amount}
	}
	t.Members = c.MembersOf(t.Work)
	k := rng.IntN(t.Members.Len())
	s := t.Members
	for range k {
		s &= s - 1
	}
	t.RM = s.First()
	if c.Layout.Registrars > 0 {
		t.Optional = core.Set(rng.Uint64()|rng.Uint64()) & core.FullSet(c.Layout.RMs) &^ t.Members
		t.Members |= t.Optional
	}
	return t
}

// tried lists the action types that a campaign draws, with faults last.
var tried = func() (list []kind) {
	for _, fault := range [...]bool{false, true} {
		for t := range harness.ActionType(harness.NumActionTypes) {
			if k := t.Kind(); k.Odds > 0 && t.IsFault() == fault {
				list = append(list, kind{t, k})
			}
		}
	}
	return list
}()

type kind struct {
	which harness.ActionType
	harness.Kind
}

// drawFaults draws the fault kinds of a run, their budgets and their weights.
func (o *drawer) drawFaults(rng *rand.Rand, c *harness.Config, p *plan) {
	nodes := core.FullSet(min(c.Layout.Nodes, 64))
	*p = plan{steps: 10 + rng.IntN(90), crashable: nodes, rare: p.rare, customSeed: p.customSeed}
	for i := range tried {
		if k := &tried[i]; o.Faults>>k.which&1 != 0 && rng.IntN(2) != 0 {
			c.Budget[k.which] = 1 + rng.IntN(k.Most)
		}
	}
	p.weights[harness.Deliver] = 60
	for i := range tried {
		if k := &tried[i]; !k.Rare || c.Budget[k.which] > 0 {
			p.weights[k.which] = 1 + rng.Uint32N(k.Odds)
		}
	}
	if rng.IntN(2) == 0 {
		p.slow = core.Set(rng.Uint64()&rng.Uint64()) & nodes
	}
	p.newest = rng.IntN(3)
	if c.Layout.Leaders > 0 && len(c.Txns) == 1 && o.Faults&Timeouts != 0 && rng.IntN(4) != 0 {
		o.drawDuel(rng, c, p)
	}
	if len(c.Txns) > 1 {
		drawContention(rng, c, p)
	}
	if c.Layout.Registrars > 0 && o.Faults&Timeouts != 0 && rng.IntN(2) == 0 {
		drawLateJoins(rng, c, p)
	}
	if o.interrupts() {
		c.Budget[harness.Drop], p.weights[harness.Drop] = maxInterruptedSends, 0 // see runner.interrupt
		if rng.IntN(2) == 0 {
			o.drawInterruptedBroadcasts(rng, c, p)
		}
	}
}

// deal fills the deck with action types in proportion to their weights. If the weights sum to more
// than the size of the deck, a type of weight 1 may get no card.
func (p *plan) deal() {
	total := uint32(0)
	for _, weight := range p.weights {
		total += weight
	}
	var cards [len(p.deck) + 8]byte
	sum, from := uint32(0), 0
	for t, weight := range p.weights {
		sum += weight
		to := int(sum * uint32(len(p.deck)) / total)
		for i := from; i < to; i += 8 { // eight cards at once; the next type overwrites the excess
			binary.LittleEndian.PutUint64(cards[i:], uint64(t)*0x0101010101010101)
		}
		from = to
	}
	copy(p.deck[:], cards[:])
}

// drawDuel biases a run toward dueling leaders, which preempt each other before any process
// decides. Some bugs need three or four ballots for one transaction, each with a different quorum.
// The messages that would end the duel are therefore delayed: phase 2b, outcomes and
// retransmissions.
func (o *drawer) drawDuel(rng *rand.Rand, c *harness.Config, p *plan) {
	p.steps = 50 + rng.IntN(70)
	p.phaseLength = 6 + rng.IntN(24)
	c.Budget[harness.Die], c.Budget[harness.Cut], c.Budget[harness.GiveUp] = 0, 0, 0
	c.Budget[harness.Fire] = 8 + rng.IntN(24)
	p.weights[harness.Begin] = 100
	p.weights[harness.Sync] = 20 + rng.Uint32N(30)
	p.weights[harness.Fire] = 1 + rng.Uint32N(30)
	for _, t := range []core.MsgType{
		core.MsgPhase2b, core.MsgCommit, core.MsgAbort, core.MsgDone, core.MsgForget,
		core.MsgForgotten, core.MsgRequest, core.MsgQuery,
	} {
		p.late[t] = [...]uint8{0, 12, 15, 15}[rng.IntN(4)]
	}
	p.idle[core.Client], p.idle[core.RM], p.idle[core.Leader] = 15, 12, 14
	if o.Faults&Crashes != 0 && rng.IntN(2) == 0 {
		leader := core.Role{Kind: core.Leader, ID: uint8(1 + rng.IntN(c.Layout.Leaders))}
		p.crashable = core.SetOf(bitOf(c.Layout.NodeOf(leader)))
		c.Budget[harness.Crash] = 1 + rng.IntN(3)
		p.steps += 60
		p.weights[harness.Restart] = 20
		p.trap, p.stop = core.SetOf(uint8(core.MsgPhase2a)), harness.Crash
		p.late[core.MsgPhase2a] = [...]uint8{12, 14, 15}[rng.IntN(3)]
		p.late[core.MsgQuery], p.idle[core.RM] = 0, 0 // a restarted leader must be queried again
	}
}

// maxInterruptedSends is the drop budget for messages whose sender crashes while sending them.
const maxInterruptedSends = 1 << 10

// drawInterruptedBroadcasts biases a run toward coordinators that crash partway through a
// broadcast, one after another. For example, one participant ends up pre-committed while another is
// told to abort. This bias kills mutant P04.
func (o *drawer) drawInterruptedBroadcasts(rng *rand.Rand, c *harness.Config, p *plan) {
	p.steps = 60 + rng.IntN(60)
	p.trap, p.stop = core.SetOf(
		uint8(core.MsgPreCommit), uint8(core.MsgCommit), uint8(core.MsgAbort),
	), harness.Die
	if o.Faults&Deaths == 0 {
		p.stop = harness.Crash
	}
	c.Budget[p.stop], c.Budget[harness.Fire] = 2, 12
	p.weights[harness.Fire] = 10 + rng.Uint32N(50)
}

// drawContention biases a run toward clients that observe each other's writes. Most client messages
// are delayed, so that operations overlap without lock conflicts. Participants forget transactions
// late and out of order. Runs with many transactions are longer, and most have few faults.
func drawContention(rng *rand.Rand, c *harness.Config, p *plan) {
	p.remote = rng.IntN(4) != 0
	if len(c.Txns) < 4 {
		return
	}
	p.steps = len(c.Txns) * (20 + rng.IntN(40))
	if rng.IntN(4) != 0 {
		c.Budget[harness.Die], c.Budget[harness.Cut], c.Budget[harness.GiveUp] = 0, 0, 0
		c.Budget[harness.Crash] = min(c.Budget[harness.Crash], 1)
		c.Budget[harness.Fire] = min(c.Budget[harness.Fire], 2)
	}
	p.weights[harness.Begin], p.weights[harness.Sync], p.weights[harness.Fire] = 20, 40, 2
	p.slow = 0
	for _, t := range []core.MsgType{core.MsgDone, core.MsgForget, core.MsgForgotten} {
		p.late[t] = [...]uint8{0, 12, 14, 15}[rng.IntN(4)]
	}
}

// drawLateJoins biases a run toward participants that join after the first one has stopped waiting
// for them.
func drawLateJoins(rng *rand.Rand, c *harness.Config, p *plan) {
	p.late[core.MsgEnlist] = [...]uint8{0, 12, 15, 15}[rng.IntN(4)]
	p.late[core.MsgJoin] = [...]uint8{0, 0, 12, 14}[rng.IntN(4)]
	p.late[core.MsgQuery], p.idle[core.Client], p.idle[core.RM] = 15, 15, 0
	c.Budget[harness.Fire] = max(c.Budget[harness.Fire], 1+rng.IntN(4))
	p.weights[harness.Begin], p.weights[harness.Fire] = 100, 4+rng.Uint32N(16)
}

// nextDuelPhase starts the next phase of a duel, in which at most one leader takes over. It also
// picks a new slow acceptor, which is slow for all messages, only phase 1a, or only phase 2a.
// Without acceptors it picks any node.
func (p *plan) nextDuelPhase(rng *rand.Rand, l *core.Layout) {
	if l.Acceptors == 0 {
		p.slow, p.due = core.SetOf(bitOf(core.NodeID(1+rng.IntN(l.Nodes)))), true
		return
	}
	acc := core.Role{Kind: core.Acceptor, ID: uint8(1 + rng.IntN(l.Acceptors))}
	p.slow, p.due = core.SetOf(bitOf(l.NodeOf(acc))), true
	p.slowTypes = [...]core.Set{
		0, core.SetOf(uint8(core.MsgPhase1a)), core.SetOf(uint8(core.MsgPhase2a)),
	}[rng.IntN(3)]
}
