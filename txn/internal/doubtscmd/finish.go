package doubtscmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/link"
	"paxoscommit/txn"
)

// patience is how long the protocol gets to finish one transaction.
const patience = time.Minute

// finish ends transactions, or all that are in doubt. Databases that do not answer are left out:
// what the others hold can often be finished.
func (c *command) finish(ctx context.Context, ids []string) (int, error) {
	for _, id := range ids {
		if _, _, err := link.ParseID(id); err != nil {
			return exitUsage, err // without this a misspelt transaction seems to be over
		}
	}
	up, down := answering(ctx, c.places)
	for number, err := range down {
		fmt.Fprintf(c.err, "doubts: database %d does not answer: %v\n", number, err)
	}
	if len(up) == 0 {
		return exitUnknown, errors.New("no database answers, so nothing can be finished")
	}
	c.config.Databases = up
	list, err := txn.Doubts(ctx, c.config)
	if err != nil {
		return exitUnknown, err
	}
	if len(list) == 0 && len(ids) == 0 && len(down) == 0 {
		fmt.Fprintln(c.out, "nothing is in doubt")
	}
	for _, id := range ids {
		isListed := func(d txn.Doubt) bool { return d.ID == id }
		if !slices.ContainsFunc(list, isListed) {
			fmt.Fprintf(c.out, "%s: no database that answers holds it\n", id)
		}
	}
	if len(ids) > 0 {
		list = slices.DeleteFunc(list, func(d txn.Doubt) bool { return !slices.Contains(ids, d.ID) })
	}
	for _, d := range list {
		ids = append(ids, d.ID)
	}
	left, err := c.end(ctx, list)
	if err == nil {
		err = c.unnamed(ids)
	}
	switch {
	case err != nil || len(down) > 0:
		return exitUnknown, err
	case left > 0:
		return exitDoubts, nil
	}
	return exitDone, nil
}

// unnamed returns an error if databases take part that the file does not name: what they hold is
// neither seen nor finished here.
func (c *command) unnamed(ids []string) error {
	var missing core.Set
	for _, id := range ids {
		_, members, _ := link.ParseID(id) // they were read before
		missing |= members
	}
	for _, p := range c.places {
		missing = missing.Without(uint8(p.number))
	}
	if missing == 0 {
		return nil
	}
	return fmt.Errorf("database %d takes part too, and may still hold its part: add it to the file "+
		"of --databases, and type the same again", missing.First())
}

// end ends these transactions as a service does, and returns how many are left.
func (c *command) end(ctx context.Context, list []txn.Doubt) (left int, err error) {
	if len(list) == 0 {
		return 0, nil
	}
	client, err := c.open(ctx)
	if err != nil {
		return len(list), err
	}
	defer client.Close(ctx) //nolint:errcheck // it has begun nothing
	for _, d := range list {
		outcome, err := c.endOne(ctx, client, d)
		if err != nil {
			left++
			outcome = "left as it is: " + err.Error()
		}
		fmt.Fprintf(c.out, "%s: %s\n", d.ID, outcome)
	}
	return left, nil
}

func (c *command) open(ctx context.Context) (*txn.Client, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	return txn.Open(ctx, c.config)
}

func (c *command) endOne(ctx context.Context, client *txn.Client, d txn.Doubt) (string, error) {
	if d.Outcome == "unknown" && !c.lostServers {
		return "", errors.New(d.Next)
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	switch err := client.Finish(ctx, d.ID, c.choose); {
	case err == nil:
		return "committed", nil
	case errors.Is(err, txn.ErrAborted):
		return "aborted", nil
	default:
		return "", err
	}
}

// choose asks the person how to end what nothing remembers.
func (c *command) choose(d txn.Doubt) (commit bool, err error) {
	if c.commit || c.rollback {
		return c.commit, nil
	}
	fmt.Fprintf(c.out, "\nNothing remembers how %s ended.\n", d.ID)
	advice, isAbsent := "No database has committed it, so it is right to roll it back.", false
	for _, n := range d.Databases {
		holds := "holds it prepared"
		switch {
		case n == c.gone:
			holds = "is gone, and may have committed it"
			advice = "Commit it if a caller may have heard so."
		case !slices.Contains(d.Prepared, n):
			holds = "does not hold it: it has committed it, rolled it back, or never prepared it"
			isAbsent = true
		}
		fmt.Fprintf(c.out, "  database %d %s\n", n, holds)
	}
	if isAbsent {
		advice = "Look at the data of those that do not hold it, and end the others alike."
	}
	fmt.Fprintln(c.out, advice)
	answer, err := c.ask("Type commit or rollback: ")
	if err == nil && answer != "commit" && answer != "rollback" {
		err = errors.New("you have typed neither commit nor rollback")
	}
	return answer == "commit", err
}

func (c *command) ask(question string) (string, error) {
	fmt.Fprint(c.out, question)
	line, err := c.in.ReadString('\n')
	if err != nil {
		return "", fmt.Errorf("no answer: %w", err)
	}
	return strings.TrimSpace(line), nil
}

// retire finishes what waits for a database that never comes back.
func (c *command) retire(ctx context.Context, text string) (int, error) {
	number, err := strconv.Atoi(text)
	if err != nil || number < 1 || number > core.MaxRMs {
		return exitUsage, fmt.Errorf("%q: want the number of a database, 1 to %d", text, core.MaxRMs)
	}
	up, down := answering(ctx, c.places)
	if _, isDown := down[number]; !isDown &&
		slices.ContainsFunc(c.places, func(p place) bool { return p.number == number }) {
		return exitUsage, fmt.Errorf("database %d answers: retire only what never comes back", number)
	}
	delete(down, number)
	for other, err := range down {
		return exitUnknown, fmt.Errorf("database %d must answer too: %w", other, err)
	}
	if !c.yes {
		answer, err := c.ask(fmt.Sprintf("What only database %d has is lost, and no service may use it "+
			"again. Type its number: ", number))
		if err == nil && answer != text {
			err = errors.New("you have typed another number")
		}
		if err != nil {
			return exitUsage, fmt.Errorf("database %d is not retired: %w", number, err)
		}
	}
	c.config.Databases, c.gone = append(up, txn.Retired(number)), number
	client, err := c.open(ctx)
	if err != nil {
		return exitUnknown, err
	}
	defer client.Close(ctx) //nolint:errcheck // it has begun nothing
	return c.giveUp(ctx, client, number)
}

// giveUp waits until nothing waits for the database any more.
func (c *command) giveUp(ctx context.Context, client *txn.Client, number int) (int, error) {
	said := map[string]bool{}
	for begun := time.Now(); ; {
		list, err := client.Doubts(ctx)
		list = slices.DeleteFunc(list, func(d txn.Doubt) bool { return !has(d, number) })
		switch {
		case err != nil:
			return exitUnknown, err
		case len(list) == 0:
			fmt.Fprintf(c.out, "nothing waits for database %d any more\n", number)
			return exitDone, nil
		case time.Since(begun) > patience:
			return exitDoubts, fmt.Errorf("%d transactions still wait for database %d: take it out of the "+
				"configuration of all services, and try again", len(list), number)
		}
		for _, d := range list {
			outcome, err := c.endOne(ctx, client, d)
			if err != nil {
				return exitDoubts, fmt.Errorf("%s: %w", d.ID, err)
			}
			if !said[d.ID] {
				said[d.ID] = true
				fmt.Fprintf(c.out, "%s: %s, without database %d\n", d.ID, outcome, number)
			}
		}
	}
}
