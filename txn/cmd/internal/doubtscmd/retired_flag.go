package doubtscmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"paxoscommit/core"
	"paxoscommit/txn/internal/rm"
)

var errNotRetired = errors.New("not retired")

// parseRetired parses the value of --retired.
func (c *command) parseRetired(text string) error {
	for _, field := range strings.FieldsFunc(text, func(r rune) bool { return r == ',' || r == ' ' }) {
		number, err := strconv.Atoi(field)
		if err != nil || number < 1 || number > core.MaxRMs {
			return fmt.Errorf("--retired: invalid database number %q: want 1 to %d", field, core.MaxRMs)
		}
		if slices.ContainsFunc(c.databases, func(db database) bool { return db.number == number }) {
			return fmt.Errorf("database %d is in both --retired and --databases", number)
		}
		c.retired = append(c.retired, number)
	}
	return nil
}

// checkRetired fails if db still keeps decisions for a database of --retired. txn.Open would give
// them up, which only retire may do, after its confirmation.
func (c *command) checkRetired(ctx context.Context, db database) error {
	if len(c.retired) == 0 {
		return nil
	}
	var cluster, members string
	var waiting uint8
	err := db.scan(ctx, "source", "select distinct cluster, members from paxoscommit.source", func() {
		for field := range strings.FieldsSeq(members) {
			number, _, _ := rm.ParseParticipant(field)
			if cluster == c.config.Cluster && slices.Contains(c.retired, int(number)) {
				waiting = number
			}
		}
	}, &cluster, &members)
	if waiting != 0 {
		return fmt.Errorf("it keeps decisions for database %d, which is %w: see "+
			"docs/operations/retire-database.md", waiting, errNotRetired)
	}
	return err
}
