package tables

import (
	"context"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"

	"paxoscommit/txn/internal/audit"
)

// ReceiptSyntax has the expressions in which the databases differ.
type ReceiptSyntax struct {
	Now       string // the clock, in microseconds
	Bytes     string // a format for a binary literal
	Text      string // a format for a literal of UTF-8 text
	Time      string // a format for a timestamp, from microseconds
	HexNote   string // the column receipt.note in hexadecimal
	LostAt    string // the column lost.at in microseconds
	LostNote  string // the column lost.note as UTF-8 in hexadecimal
	ByKey     string // a format for a WHERE that uses the primary key, from a group and IDs
	ByTime    string // a hint to use the index receipt_at
	Delete    string // a format for DELETE up to its WHERE, from the table's name
	Overwrite string // makes an INSERT into the table audit an upsert
}

// InsertReceipt returns the statement for audit.Carrier. The note is binary, so that no encoding
// of a session or a database can make a commit fail.
func (s *ReceiptSyntax) InsertReceipt(r audit.Receipt) string {
	return fmt.Sprintf("insert into paxoscommit.receipt values (%s, %s, %s, "+s.Bytes+")",
		keyLiteral(r.Tx), keyLiteral(r.Group), s.Now, r.Note)
}

// keyLiteral quotes an ID or a group. Ours have no special character. One that was read from
// another database is not trusted, and loses them.
func keyLiteral[T ~string](key T) string {
	return "'" + strings.Map(func(r rune) rune {
		if r < ' ' || r > '~' || r == '\'' || r == '\\' || r == '?' {
			return '.'
		}
		return r
	}, string(key)) + "'"
}

func commaList[T any](items []T, format func(T) string) string {
	texts := make([]string, len(items))
	for i, item := range items {
		texts[i] = format(item)
	}
	return strings.Join(texts, ", ")
}

// inCluster is a condition for the groups of a cluster, which begin with its name and a space.
func inCluster(cluster string) string {
	return fmt.Sprintf("writers > '%s ' and writers < '%[1]s!'", cluster)
}

func micros(text string) int64 {
	n, _ := strconv.ParseInt(text, 10, 64) // the column is a bigint
	return n
}

// PeekReceipts implements audit.Store. begin is SELECT with the shortest lock timeout, because a
// locked table must not hold up the recovery connection.
func PeekReceipts(
	ctx context.Context, d Dialect, begin, tx string,
) (committed, lost []audit.Group, err error) {
	peek := func(table string) (groups []audit.Group, err error) {
		rows, err := d.Query(ctx, begin+" writers from "+table+" where tx = "+keyLiteral(tx))
		for _, row := range rows {
			groups = append(groups, audit.Group(row[0]))
		}
		if d.IsNoTable(err) {
			err = nil
		}
		return groups, err
	}
	if committed, err = peek("paxoscommit.receipt"); err == nil {
		lost, err = peek("paxoscommit.lost")
	}
	return committed, lost, err
}

// Receipts implements the portable methods of audit.Session.
type Receipts struct {
	Syntax *ReceiptSyntax
	// Query wraps audit.ErrNoTables and audit.ErrPresent around a missing table and a duplicate key.
	Query Session
}

// Exec runs statements until one fails.
func (r Receipts) Exec(ctx context.Context, statements ...string) error {
	for _, statement := range statements {
		if _, err := r.Query(ctx, statement); err != nil {
			return err
		}
	}
	return nil
}

// Now implements audit.Reader.
func (r Receipts) Now(ctx context.Context) (int64, error) {
	rows, err := r.Query(ctx, "select "+r.Syntax.Now)
	if err != nil {
		return 0, err
	}
	return micros(rows[0][0]), nil
}

// Newest implements audit.Reader, with one probe of the index for each group.
func (r Receipts) Newest(ctx context.Context, cluster string) (map[audit.Group]int64, error) {
	newest := map[audit.Group]int64{}
	for below := audit.Group(cluster + "!"); ; {
		rows, err := r.Query(ctx, fmt.Sprintf("select writers, at from paxoscommit.receipt%s where "+
			"writers > '%s ' and writers < %s order by writers desc, at desc limit 1",
			r.Syntax.ByTime, cluster, keyLiteral(below)))
		if err != nil || len(rows) == 0 {
			return newest, err
		}
		below = audit.Group(rows[0][0])
		if keyLiteral(below) != "'"+rows[0][0]+"'" {
			return nil, fmt.Errorf("paxoscommit.receipt has rows with writers %q: delete them", below)
		}
		newest[below] = micros(rows[0][1])
	}
}

// Page implements audit.Reader.
func (r Receipts) Page(
	ctx context.Context, g audit.Group, after audit.Position, before int64, limit int,
) ([]audit.Receipt, error) {
	return r.readReceipts(ctx, g, fmt.Sprintf("select at, tx, %s from paxoscommit.receipt%s where "+
		"writers = %s and at >= %d and (at > %[4]d or tx > %s) and at < %d order by at, tx limit %d",
		r.Syntax.HexNote, r.Syntax.ByTime, keyLiteral(g), after.At, keyLiteral(after.Tx), before, limit))
}

// Find implements audit.Reader.
func (r Receipts) Find(ctx context.Context, g audit.Group, ids []string) ([]audit.Receipt, error) {
	return r.readReceipts(ctx, g, "select at, tx, '' from paxoscommit.receipt"+r.where(g, ids))
}

func (r Receipts) where(g audit.Group, ids []string) string {
	return fmt.Sprintf(r.Syntax.ByKey, keyLiteral(g), commaList(ids, keyLiteral))
}

func (r Receipts) readReceipts(
	ctx context.Context, g audit.Group, query string,
) (list []audit.Receipt, err error) {
	rows, err := r.Query(ctx, query)
	for _, row := range rows {
		note, err := hex.DecodeString(row[2])
		if err != nil {
			return nil, err
		}
		at := audit.Position{At: micros(row[0]), Tx: row[1]}
		list = append(list, audit.Receipt{Position: at, Group: g, Note: string(note)})
	}
	return list, err
}

// AllCursors implements audit.Reader.
func (r Receipts) AllCursors(
	ctx context.Context, cluster string,
) (map[audit.Cursor]audit.Position, error) {
	return r.readCursors(ctx, inCluster(cluster))
}

// Cursors implements audit.Reader.
func (r Receipts) Cursors(
	ctx context.Context, g audit.Group,
) (map[audit.Cursor]audit.Position, error) {
	return r.readCursors(ctx, "writers = "+keyLiteral(g))
}

func (r Receipts) readCursors(
	ctx context.Context, condition string,
) (map[audit.Cursor]audit.Position, error) {
	rows, err := r.Query(ctx, "select writers, number, kind, at, tx from paxoscommit.audit where "+
		condition)
	cursors := map[audit.Cursor]audit.Position{}
	for _, row := range rows {
		c := audit.Cursor{
			Group: audit.Group(row[0]), Database: uint8(Int(row[1])), Kind: audit.Kind(row[2]),
		}
		cursors[c] = audit.Position{At: micros(row[3]), Tx: row[4]}
	}
	return cursors, err
}

// SetCursor implements audit.Writer.
func (r Receipts) SetCursor(ctx context.Context, c audit.Cursor, p audit.Position) error {
	return r.Exec(ctx, fmt.Sprintf("insert into paxoscommit.audit values (%s, %d, '%s', %d, %s) "+
		"%s at = %[4]d, tx = %[5]s",
		keyLiteral(c.Group), c.Database, c.Kind, p.At, keyLiteral(p.Tx), r.Syntax.Overwrite))
}

// Probe implements audit.Writer. A row that stayed would break the load of a dump that has it.
func (r Receipts) Probe(ctx context.Context, g audit.Group, ids []string) error {
	row := func(id string) string { return "(" + keyLiteral(id) + ", " + keyLiteral(g) + ", 0, '')" }
	return r.Exec(ctx, "savepoint probe",
		"insert into paxoscommit.receipt values "+commaList(ids, row), "rollback to savepoint probe")
}

// DeleteReceipts implements audit.Writer.
func (r Receipts) DeleteReceipts(ctx context.Context, g audit.Group, ids []string) error {
	return r.Exec(ctx, fmt.Sprintf(r.Syntax.Delete, "paxoscommit.receipt")+r.where(g, ids))
}
