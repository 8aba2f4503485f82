package explore_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"

	"paxoscommit/core"
	"paxoscommit/core/lastresource"
	"paxoscommit/core/paxoscommit"
	"paxoscommit/core/replicated"
	"paxoscommit/core/threephase"
	"paxoscommit/core/twophase"
	"paxoscommit/harness/explore"
	"paxoscommit/internal/admission"
)

// This file injects a bug into one role of a correct protocol, at an input that random walks have
// shown it to get. So it reaches every kind of role and fault, at places that were not chosen.

// A host is a correct protocol with a small model.
type host struct {
	protocol core.Protocol
	size     explore.Size
}

var hosts = func() []host {
	type z = explore.Size
	twoPC, oneBallot := handlers{}, handlers{hasAcceptors: true}
	paxos, keep1 := paxoscommit.Protocol{}, paxoscommit.Protocol{Faster: true, Keep: 1}
	return []host{
		{twoPC, z{RMs: 2, Txns: 2}},
		{twoPC, z{RMs: 1, Clients: 2}},
		{twoPC, z{RMs: 1, Crashes: 1, Timeouts: 1}},
		{twoPC, z{RMs: 1, Crashes: 2, Deaths: 1}},
		{twoPC, z{RMs: 2, Switches: 1}},
		{twoPC, z{RMs: 3, Rewinds: 1}},
		{oneBallot, z{RMs: 1, Acceptors: 3, Leaders: 1}},
		{oneBallot, z{RMs: 1, Acceptors: 3, Leaders: 1, Txns: 2}},
		{oneBallot, z{RMs: 2, Acceptors: 1, Leaders: 1, Crashes: 1}},
		{oneBallot, z{RMs: 1, Acceptors: 1, Leaders: 1, Crashes: 2, Deaths: 1}},
		{twophase.Protocol{}, z{RMs: 3}},
		{twophase.Protocol{}, z{RMs: 2, Takeovers: 1, Refusals: 1}},
		{twophase.Protocol{}, z{RMs: 1, Timeouts: 2}},
		{twophase.Protocol{}, z{RMs: 1, Switches: 1}},
		{paxos, z{RMs: 1, Acceptors: 3, Leaders: 1}},
		{paxos, z{RMs: 1, Acceptors: 1, Leaders: 1, Takeovers: 1}},
		{paxos, z{RMs: 1, Acceptors: 1, Leaders: 1, Crashes: 1}},
		{paxos, z{RMs: 1, Acceptors: 1, Leaders: 1, Registrars: 1}},
		{paxos, z{RMs: 1, Acceptors: 1, Leaders: 1, Registrars: 1, Crashes: 1}},
		{paxos, z{RMs: 2, Optional: 1, Acceptors: 1, Leaders: 1, Registrars: 1, Timeouts: 1}},
		{keep1, z{RMs: 1, Acceptors: 1, Leaders: 1, Txns: 2}},
		{keep1, z{RMs: 1, Acceptors: 1, Leaders: 1, Takeovers: 1, Replacements: 1}},
		{keep1, z{RMs: 1, Acceptors: 1, Leaders: 1, Rewinds: 1}},
		{replicated.Protocol{}, z{RMs: 1, Replicas: 1, Takeovers: 1}},
		{replicated.Protocol{}, z{RMs: 1, Replicas: 1, Crashes: 1}},
		{replicated.Protocol{}, z{RMs: 1, Replicas: 2}},
		{replicated.Protocol{}, z{RMs: 1, Replicas: 3}},
	}
}()

// walkHosts adds hosts that only the walks use. Each addition to hosts would change the sample of
// every seed, and thus the seeds that kill the mutants of the reductions.
var walkHosts = func() []host {
	type z = explore.Size
	presumed, keep1 := handlers{presumesCommit: true}, paxoscommit.Protocol{Faster: true, Keep: 1}
	return slices.Concat(hosts, []host{
		{threephase.Protocol{}, z{RMs: 2, Timeouts: 1, Refusals: 1}},
		{threephase.Protocol{}, z{RMs: 1, Crashes: 1}},
		{lastresource.Protocol{}, z{RMs: 2, Refusals: 1}},
		{lastresource.Protocol{}, z{RMs: 1, Txns: 2}},
		{presumed, z{RMs: 1, Refusals: 1, Crashes: 1}},
		{presumed, z{RMs: 2, Takeovers: 1, Deaths: 1}},
		{keep1, z{RMs: 1, Acceptors: 1, Leaders: 1, Takeovers: 1, Txns: 2}}, // it evicts after a promise
		{keep1, z{RMs: 1, Acceptors: 3, Leaders: 1, Takeovers: 1}},
	})
}()

// A site is a kind of input of one role.
type site struct {
	role, from core.Role
	what       string // the type of the message or record, the kind of the timer, or "restart"
}

// siteOf returns the site of an input, and its transaction if it has one.
func siteOf(in *core.Input) (site, core.TxID) {
	switch in.Type {
	case core.InputMessage:
		return site{in.Msg.To, in.Msg.From, in.Msg.Type.String()}, in.Msg.Tx
	case core.InputTimer:
		return site{role: in.Timer.Role, what: "timer " + in.Timer.Kind.String()}, in.Timer.Tx
	case core.InputRecord:
		return site{role: in.Rec.Role, what: "record " + in.Rec.Type.String()}, in.Rec.Tx
	default:
		return site{what: "restart"}, core.TxID{}
	}
}

// A sighting is a site with the kinds of effect that one of its steps had.
type sighting struct {
	site
	effects effects
}

// sightings returns what the roles of each of walkHosts do in some random walks.
var sightings = sync.OnceValue(func() (all [][]sighting) {
	for _, h := range walkHosts {
		c, err := explore.NewConfig(h.protocol, h.size)
		if err != nil {
			panic(err)
		}
		var seen []sighting
		note := injection{after: func(s *injectedStep) {
			if x := (sighting{s.site, effectsOf(s.in, s.out)}); !slices.Contains(seen, x) {
				seen = append(seen, x)
			}
		}}
		walks := 0
		admission.Walks(&c.Config, c.Takeovers)(&injected{Protocol: h.protocol, injection: note},
			func() bool { walks++; return walks > 60 })
		all = append(all, seen)
	}
	return all
})

// A condition narrows an injection to some of the steps at its site.
type condition string

const (
	always       condition = "always"
	firstTime    condition = "the first time"
	laterTimes   condition = "but not the first time"
	afterOther   condition = "after the other input"
	beforeOther  condition = "before the other input"
	afterRestart condition = "after a restart"
	secondTxn    condition = "in the second transaction"
)

// drawInjected returns a host with one of the injections. The hosts are a prefix of walkHosts.
func drawInjected(r *rand.Rand, hosts []host) sample {
	for {
		i, bug := r.IntN(len(hosts)), pick(r, injections...)
		h, seen := hosts[i], sightings()[i]
		fitting := slices.DeleteFunc(slices.Clone(seen), func(s sighting) bool {
			return s.effects&bug.needs != bug.needs
		})
		if len(fitting) == 0 {
			continue
		}
		p := &injected{Protocol: h.protocol, injection: bug, at: pick(r, fitting...).site}
		p.other = pick(r, slices.DeleteFunc(slices.Clone(seen), func(s sighting) bool {
			return s.role != p.at.role
		})...).site
		conditions := []condition{always, firstTime, laterTimes, afterOther, afterOther, beforeOther}
		if h.size.Crashes+h.size.Replacements > 0 {
			conditions = append(conditions, afterRestart, afterRestart)
		}
		if h.size.Txns+h.size.Clients > 0 {
			conditions = append(conditions, secondTxn, secondTxn)
		}
		p.when, p.rm = pick(r, conditions...), uint8(1+r.IntN(h.size.RMs))
		_, mayBlock := h.protocol.(handlers)
		return sample{
			protocol: p, size: h.size, bug: bug.name, nonBlocking: !mayBlock && r.IntN(6) == 0,
			where: fmt.Sprintf("at %v %s (other %v, rm%d)", p.at, p.when, p.other, p.rm),
		}
	}
}

// injected is a protocol with an injection. Without a site, it applies to every step of a role.
type injected struct {
	core.Protocol
	injection
	at, other site
	when      condition
	rm        uint8 // for an injection that concerns one participant
}

func (p *injected) Unwrap() core.Protocol { return p.Protocol }

func (p *injected) New() core.Machine { return &injectedMachine{Machine: p.Protocol.New(), p: p} }

// Keeps implements core.Heir.
func (p *injected) Keeps() int {
	if k, ok := core.As[core.Keeper](p.Protocol); ok {
		return k.Keeps()
	}
	return 0
}

// Inherit implements core.Heir.
func (p *injected) Inherit(l *core.Layout, to core.Role, of []core.Machine) []core.Message {
	var inner []core.Machine
	for _, m := range of {
		inner = append(inner, m.(*injectedMachine).Machine)
	}
	heir, _ := core.As[core.Heir](p.Protocol)
	return heir.Inherit(l, to, inner)
}

type injectedMachine struct {
	core.Machine
	p      *injected
	layout *core.Layout
	injectedState
}

type injectedState struct {
	hasSeen     bool // what the condition waits for
	hasFired    bool // only if the injection fires once
	hasReminder bool // it has got the first reminder
	hasEvicted  bool // the injection has evicted the state of its role
}

func (m *injectedMachine) Reset(l *core.Layout, n core.NodeID) {
	m.layout, m.injectedState = l, injectedState{}
	m.Machine.Reset(l, n)
}

func (m *injectedMachine) CopyFrom(src core.Machine) {
	s := src.(*injectedMachine)
	m.injectedState = s.injectedState
	m.Machine.CopyFrom(s.Machine)
}

func (m *injectedMachine) AppendKey(dst []byte) []byte {
	return m.Machine.AppendKey(fmt.Append(dst, m.injectedState))
}

// Remember implements core.Rememberer, without which the simulator checks no eviction.
func (m *injectedMachine) Remember(do func(core.Role, core.TxID)) {
	if host, ok := m.Machine.(core.Rememberer); ok && !m.hasEvicted {
		host.Remember(do)
	}
}

func (m *injectedMachine) Step(in *core.Input, out *core.Output) error {
	given := *in
	s := injectedStep{in: &given, out: out, layout: m.layout, rm: m.p.rm}
	s.site, s.tx = siteOf(in)
	if in.Type == core.InputMessage && in.Msg.Type == reminder {
		if m.hasReminder {
			s.learn(core.Aborted)
		}
		m.hasReminder = true
		return nil
	}
	fires := m.fires(s.site, s.tx)
	if fires && m.p.before != nil && !m.p.before(&s) {
		return nil
	}
	if err := m.Machine.Step(s.in, out); err != nil {
		return err
	}
	if fires && m.p.after != nil {
		m.p.after(&s)
		m.hasEvicted = m.hasEvicted || m.p.evicts
	}
	return nil
}

// fires reports whether the injection applies to an input, and notes that input.
func (m *injectedMachine) fires(at site, tx core.TxID) bool {
	p := m.p
	if p.at == (site{}) {
		return tx != core.TxID{}
	}
	isMet, awaited := true, site{}
	switch p.when {
	case firstTime:
		isMet, awaited = !m.hasSeen, p.at
	case laterTimes:
		isMet, awaited = m.hasSeen, p.at
	case afterOther:
		isMet, awaited = m.hasSeen, p.other
	case beforeOther:
		isMet, awaited = !m.hasSeen, p.other
	case afterRestart:
		isMet, awaited = m.hasSeen, site{what: "restart"}
	case secondTxn:
		isMet = tx != firstTx
	case always:
	}
	m.hasSeen = m.hasSeen || at == awaited
	if at != p.at || !isMet || m.hasFired {
		return false
	}
	m.hasFired = p.once
	return true
}
