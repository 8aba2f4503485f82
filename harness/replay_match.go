package harness

import (
	"fmt"
	"math"
	"slices"

	"paxoscommit/core"
	"paxoscommit/internal/body"
)

// A schedule names a message by its content, which changes when its struct is edited. So a line can
// have several readings. Each is a legal run, and no reading can accuse a correct protocol.
//
// This matcher is frozen, because the verdicts of stored schedules depend on it. Tolerance for
// further changes of a protocol belongs in Adapt.

// maxReadings bounds the replays of one schedule.
const maxReadings = 1 << 10

// otherType is the distance of a renamed type. Any message of the named type is closer.
const otherType = 1 << 24

// A tie is a line that several messages match equally well.
type tie struct{ line, choice, choices int }

// bestReading returns the replay of a reading that violates a property, or else of one that passes.
// If the wrong message won a tie, a test would pass with its bug present.
func bestReading(s *Schedule) (best *replayer) {
	var ties []tie
	for range maxReadings {
		p := replay(s, ties, nil)
		if best == nil || p.result.Violation != nil || p.result.Passed() && !best.result.Passed() {
			best = p
		}
		ties = slices.Clone(p.ties)
		for len(ties) > 0 && ties[len(ties)-1].choice+1 == ties[len(ties)-1].choices {
			ties = ties[:len(ties)-1]
		}
		if len(ties) == 0 || p.result.Violation != nil {
			return best
		}
		ties[len(ties)-1].choice++
	}
	best.result.Unknown = true
	best.result.Err = fmt.Errorf("from %s on, too many lines match several messages: update them to "+
		"the current fields and values", best.result.place(ties[0].line))
	return best
}

// match changes the message of line i to the closest one in flight, if there is one.
func (p *replayer) match(i int, named *core.Message) {
	list, choice := p.closest(i, named), 0
	if len(list) > 1 {
		if p.tiesPassed == len(p.ties) {
			p.ties = append(p.ties, tie{line: i, choices: len(list)})
		}
		choice = p.ties[p.tiesPassed].choice
		p.tiesPassed++
	}
	if choice < len(list) {
		named.Type, named.Branch, named.Body = list[choice].Type, list[choice].Branch, list[choice].Body
	}
}

// closest returns the messages in flight that match line i best. No two have the same body.
func (p *replayer) closest(i int, named *core.Message) (list []*core.Message) {
	if p.world.net.find(sumContent(named), named) >= 0 {
		return []*core.Message{named}
	}
	least := math.MaxInt
	for k := range p.world.net.msgs {
		m := &p.world.net.msgs[k]
		same := func(other *core.Message) bool { return other.Type == m.Type && other.Body == m.Body }
		switch d, ok := p.distance(i, m); {
		case ok && d < least:
			list, least = append(list[:0], m), d
		case ok && d == least && !slices.ContainsFunc(list, same):
			list = append(list, m)
		}
	}
	return list
}

// distance reports whether m can stand for the message of line i, and how much they differ. Only an
// optional line accepts other values or a renamed type, and only if no later line names m.
func (p *replayer) distance(i int, m *core.Message) (d int, ok bool) {
	lines := p.result.schedule.Actions
	named, c := &lines[i].Action.Msg, *m
	if p.names(named, m) {
		return 0, true
	}
	hasType := func(l Line) bool { return l.Action.Msg.Type == m.Type }
	if m.Body != "" && named.Body != "" && !slices.ContainsFunc(lines, hasType) {
		c.Type, d = named.Type, otherType
	}
	c.Body = named.Body
	if !lines[i].Optional || !p.names(named, &c) {
		return 0, false
	}
	isNamed := func(l Line) bool { return p.names(&l.Action.Msg, m) }
	return d + body.Distance(m.Body, named.Body), !slices.ContainsFunc(lines[i+1:], isNamed)
}

// names reports whether m is the named message, but for its struct and, in a test, its branch name.
func (p *replayer) names(named, m *core.Message) bool {
	c := *m
	c.Body = named.Body
	if p.isTest {
		c.Branch = named.Branch
	}
	return sameContent(&c, named) && body.Distance(m.Body, named.Body) == 0
}
