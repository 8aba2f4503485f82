package txn

import (
	"context"
	"errors"
	"fmt"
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
		if next = "a running service has it decided"; !isServerless(s.tx) && !v.hasMajority() {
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

// where lists the databases that have not applied the outcome, and says if one of them is down.
func (v *view) where(s *suspect) string {
	text := joined(s.waits())
	for set := s.waits(); set != 0; set &= set - 1 {
		if v.down[set.First()] != nil {
			return text + ", when that answers again"
		}
	}
	return text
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
	var said []link.Became
	all, _ := v.ask(ctx, link.ID(s.tx, s.members))
	for _, st := range all {
		if st != nil && st.Became != "" {
			said = append(said, st.Became)
		}
	}
	switch outcome := link.Together(len(v.servers), said); outcome {
	case link.BecameUnknown:
		return "", errors.New("the servers decide it, and too few of them answer")
	case link.BecameUnheard:
		return link.BecameOpen, nil
	default:
		return outcome, nil
	}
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
