package tables

import (
	"context"
	"encoding/hex"
	"fmt"
	"slices"

	"paxoscommit/txn/internal/audit"
)

func fromUnrepaired(cluster string) string {
	return " from paxoscommit.lost l where repaired = false and " + inCluster(cluster)
}

// Listed implements audit.Reader.
func (r Receipts) Listed(ctx context.Context, g audit.Group, ids []string) ([]string, error) {
	rows, err := r.Query(ctx, "select tx from paxoscommit.lost"+r.where(g, ids))
	return slices.Concat(rows...), err
}

// Unrepaired implements audit.Reader.
func (r Receipts) Unrepaired(ctx context.Context, cluster string) (int, error) {
	rows, err := r.Query(ctx, "select count(*)"+fromUnrepaired(cluster))
	if err != nil {
		return 0, err
	}
	return Int(rows[0][0]), nil
}

// Reappeared implements audit.Reader. A join could scan all receipts.
func (r Receipts) Reappeared(
	ctx context.Context, cluster string, limit int,
) (map[audit.Group][]string, error) {
	rows, err := r.Query(ctx, fmt.Sprintf("select writers, tx%s and (select count(*) from "+
		"paxoscommit.receipt%s) > 0 limit %d",
		fromUnrepaired(cluster), fmt.Sprintf(r.Syntax.ByKey, "l.writers", "l.tx"), limit))
	found := map[audit.Group][]string{}
	for _, row := range rows {
		found[audit.Group(row[0])] = append(found[audit.Group(row[0])], row[1])
	}
	return found, err
}

// FindLosses implements audit.Reader.
func (r Receipts) FindLosses(
	ctx context.Context, g audit.Group, ids []string,
) ([]audit.Loss, error) {
	return r.readLosses(ctx, fmt.Sprintf("writers in (%s, %s) and tx in (%s)",
		keyLiteral(g), keyLiteral(g.Withdrawn()), commaList(ids, keyLiteral)))
}

// PageLosses implements audit.Reader.
func (r Receipts) PageLosses(
	ctx context.Context, g audit.Group, from, before int64, after string, limit int,
) ([]audit.Loss, error) {
	return r.readLosses(ctx, fmt.Sprintf("writers = %s and at >= "+r.Syntax.Time+" and at < "+
		r.Syntax.Time+" and tx > %s order by tx limit %d",
		keyLiteral(g), from, before, keyLiteral(after), limit))
}

func (r Receipts) readLosses(ctx context.Context, condition string) (all []audit.Loss, err error) {
	rows, err := r.Query(ctx, "select tx, writers, "+r.Syntax.LostAt+", committed_in, "+
		"case when repaired then 1 else 0 end, "+r.Syntax.LostNote+" from paxoscommit.lost where "+
		condition)
	for _, row := range rows {
		var l audit.Loss
		l.Tx, l.Group, l.At = row[0], audit.Group(row[1]), micros(row[2])
		l.CommittedIn, l.IsRepaired = uint8(Int(row[3])), Int(row[4]) == 1
		note, err := hex.DecodeString(row[5])
		if err != nil {
			return nil, err
		}
		l.Note = string(note)
		all = append(all, l)
	}
	return all, err
}

// LossGroups implements audit.Reader.
func (r Receipts) LossGroups(ctx context.Context) (groups []audit.Group, err error) {
	rows, err := r.Query(ctx, "select distinct writers from paxoscommit.lost")
	for _, writers := range slices.Concat(rows...) {
		groups = append(groups, audit.Group(writers))
	}
	return groups, err
}

// AddLosses implements audit.Writer.
func (r Receipts) AddLosses(ctx context.Context, losses []audit.Loss) error {
	const insert = "insert into paxoscommit.lost (tx, at, committed_in, note, repaired, writers) "
	return r.Exec(ctx, insert+"values "+commaList(losses, func(l audit.Loss) string {
		return fmt.Sprintf("(%s, "+r.Syntax.Time+", %d, "+r.Syntax.Text+", %t, %s)",
			keyLiteral(l.Tx), l.At, l.CommittedIn, l.Note, l.IsRepaired, keyLiteral(l.Group))
	}))
}

// DeleteLosses implements audit.Writer. Its condition is an expression, so that PostgreSQL does not
// scan the index lost_unrepaired.
func (r Receipts) DeleteLosses(ctx context.Context, g audit.Group, ids []string) error {
	statement := fmt.Sprintf(r.Syntax.Delete, "paxoscommit.lost") + r.where(g, ids)
	if !g.IsWithdrawn() {
		statement += " and not coalesce(repaired, false)"
	}
	return r.Exec(ctx, statement)
}
