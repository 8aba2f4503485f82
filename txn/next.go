package txn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"paxoscommit/core"
	"paxoscommit/core/lastresource"
	"paxoscommit/internal/link"
)

// doubt says of a transaction what is known, and what happens next.
func (v *view) doubt(ctx context.Context, s *suspect) Doubt {
	outcome, next := v.became(ctx, s)
	return Doubt{
		ID: link.ID(s.tx, s.members), Cluster: s.cluster, Seconds: s.seconds,
		Databases: numbers(s.members), Prepared: numbers(s.prepared()),
		Outcome: string(outcome), Next: next,
	}
}

func (v *view) became(ctx context.Context, s *suspect) (outcome link.Became, next string) {
	if !s.isOurs {
		return link.BecameUnknown, "it is of cluster " + s.cluster + ": ask with its name and servers"
	}
	outcome, isByHand, err := v.row(ctx, s)
	switch {
	case err != nil:
	case isByHand:
		return outcome, "a person has decided it, and not finished: " + finishIt(s)
	case outcome != "":
	case isServerless(s.tx):
		outcome, err = v.source(ctx, s)
	default:
		outcome, err = v.served(ctx, s)
	}
	switch outcome {
	case link.BecameCommitted:
		next = "a running service commits it in database " + v.where(s)
	case link.BecameAborted:
		next = "a running service rolls it back in database " + v.where(s)
	case link.BecameOpen:
		if next = "a running service ends it"; !isServerless(s.tx) && !v.hasMajority() {
			next = "it is decided when a majority of the servers runs"
		}
	case link.BecameForgotten:
		next = "nothing remembers it, and no database has committed it: roll it back with " + finishIt(s)
		if missing := s.members &^ s.prepared(); missing != 0 {
			next = fmt.Sprintf("nothing remembers it: see in the data of database %s whether it is "+
				"committed there, and then type %s", joined(missing), finishIt(s))
		}
	default:
		outcome, next = link.BecameUnknown, err.Error()
	}
	return outcome, next
}

func finishIt(s *suspect) string { return "doubts finish " + link.ID(s.tx, s.members) }

// waits returns the databases that have not applied an outcome.
func (s *suspect) waits() core.Set {
	set := s.prepared()
	if s.open != nil {
		for _, n := range s.open.Missing {
			set = set.With(uint8(n))
		}
	}
	return set
}

// mayWait returns the databases that have not applied an outcome. If none is known to wait, it
// returns those that cannot be seen.
func (v *view) mayWait(s *suspect) core.Set {
	unseen := core.Set(0)
	for set := s.members; set != 0; set &= set - 1 {
		if rm := set.First(); v.databases[rm] == nil || v.down[rm] != nil {
			unseen = unseen.With(rm)
		}
	}
	return cmp.Or(s.waits(), unseen)
}

// where lists the databases that have not applied the outcome, and says if one of them is down.
func (v *view) where(s *suspect) string {
	waits := v.mayWait(s)
	for set := waits; set != 0; set &= set - 1 {
		if v.down[set.First()] != nil {
			return joined(waits) + ", when that answers again"
		}
	}
	return joined(waits)
}

func (v *view) hasMajority() bool {
	ready := 0
	for _, st := range v.servers {
		if st != nil && st.Ready {
			ready++
		}
	}
	return ready > len(v.servers)/2
}

// row looks for a decision row in the databases. A service writes such a row only without servers,
// in the last database, and under a known source. Any other row means that a person has decided:
// see Client.Finish.
func (v *view) row(
	ctx context.Context, s *suspect,
) (outcome link.Became, isByHand bool, err error) {
	source, seq := rowOf(s.tx)
	for set := s.members; set != 0; set &= set - 1 {
		rm := set.First()
		if v.databases[rm] == nil || v.down[rm] != nil {
			continue
		}
		rows, err := v.read(ctx, rm, fmt.Sprintf("select committed from paxoscommit.decision "+
			"where source = %d and seq = %d", source, seq))
		if err != nil || len(rows) == 0 {
			if err != nil {
				return "", false, err
			}
			continue
		}
		outcome = link.BecameAborted
		if rows[0][0] == "1" {
			outcome = link.BecameCommitted
		}
		if !isServerless(s.tx) || !decides(s.members, rm) {
			return outcome, true, nil
		}
		isKnown, err := v.knows(ctx, rm, source)
		return outcome, !isKnown, err
	}
	return "", false, nil
}

// read runs a query. It returns no rows and no error if the table is missing or may not be read.
func (v *view) read(ctx context.Context, rm uint8, query string) ([][]string, error) {
	ctx, cancel := context.WithTimeout(ctx, v.config.AnswerTime)
	defer cancel()
	rows, err := v.databases[rm].query(ctx, query)
	switch {
	case isNoTable(err), isNumber(err, noDatabase, noTable, deniedDatabase, deniedTable):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("database %d: %w", rm, err)
	}
	return rows, nil
}

// knows tells whether a database still answers for a source: see source.go.
func (v *view) knows(ctx context.Context, rm uint8, source int64) (bool, error) {
	query := fmt.Sprintf("select id from paxoscommit.source where id = %d", source)
	rows, err := v.read(ctx, rm, query)
	return len(rows) > 0, err
}

// source tells whether a transaction without servers and without a decision row is open or
// forgotten. It is open if the last database still has its source.
func (v *view) source(ctx context.Context, s *suspect) (link.Became, error) {
	decider := lastresource.Decider(s.members).ID
	if v.databases[decider] == nil || v.down[decider] != nil {
		return "", fmt.Errorf("database %d decides it, and has not answered", decider)
	}
	source, _ := rowOf(s.tx)
	isKnown, err := v.knows(ctx, decider, source)
	switch {
	case err != nil:
		return "", err
	case isKnown:
		return link.BecameOpen, nil
	}
	return link.BecameForgotten, nil
}

// served asks the servers what became of a transaction.
func (v *view) served(ctx context.Context, s *suspect) (link.Became, error) {
	if s.open != nil && s.open.Outcome != "" {
		return link.Became(s.open.Outcome), nil
	}
	if len(v.servers) == 0 {
		return "", errors.New("servers decide it: name them")
	}
	all, _ := v.ask(ctx, link.ID(s.tx, s.members))
	return together(all)
}

// together returns what became of a transaction, by the answers of the servers. nil is no answer.
func together(all []*link.Status) (link.Became, error) {
	var said []link.Became
	var replaced core.Set
	for i, st := range all {
		if st != nil && st.Became != "" {
			said = append(said, st.Became)
		}
		if st != nil && st.Silent {
			replaced = replaced.With(uint8(i + 1))
		}
	}
	outcome, canDecide := link.Together(len(all), said), len(said)-replaced.Len() > len(all)/2
	switch {
	case outcome == link.BecameCommitted, outcome == link.BecameAborted,
		outcome == link.BecameForgotten:
		return outcome, nil
	case !canDecide && replaced != 0:
		return "", fmt.Errorf("it began before server %s was replaced, and too few others answer: "+
			"read \"A disk is lost\" in docs/operations/runbook.md", joined(replaced))
	// A majority that has not heard of a transaction decides it as soon as a service asks.
	case outcome != link.BecameUnknown, canDecide && !slices.Contains(said, link.BecameForgotten):
		return link.BecameOpen, nil
	}
	return "", errors.New("the servers decide it, and too few of them answer")
}

func numbers(set core.Set) []int {
	list := []int{}
	for ; set != 0; set &= set - 1 {
		list = append(list, int(set.First()))
	}
	return list
}

func joined(set core.Set) string {
	return strings.ReplaceAll(strings.Trim(fmt.Sprint(numbers(set)), "[]"), " ", ", ")
}
