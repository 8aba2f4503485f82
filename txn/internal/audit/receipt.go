package audit

import (
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"strings"

	"paxoscommit/core"
)

// Receipt is a row that a branch inserts together with its work (R1). Tx and Group are its key.
type Receipt struct {
	Position
	Group Group
	Note  string // valid UTF-8 without NUL
}

// Position orders the receipts of one group in one database.
type Position struct {
	At int64  // microseconds since 1970, by that database's clock
	Tx string // the transaction ID
}

// Before reports whether p precedes q.
func (p Position) Before(q Position) bool { return p.At < q.At || p.At == q.At && p.Tx < q.Tx }

func later(p, q Position) Position {
	if p.Before(q) {
		return q
	}
	return p
}

func idsOf(receipts []Receipt) (ids []string) {
	for _, r := range receipts {
		ids = append(ids, r.Tx)
	}
	return ids
}

func without(receipts []Receipt, ids []string) []Receipt {
	isListed := make(map[string]bool, len(ids))
	for _, id := range ids {
		isListed[id] = true
	}
	return slices.DeleteFunc(slices.Clone(receipts), func(r Receipt) bool { return isListed[r.Tx] })
}

// Group names a cluster and the writers of a transaction (R2), as in "shop 1=9f3ac201 2=07b1e6d4".
// It is stored, so the format must not change.
type Group string

// With adds a writer. The XID suffix keeps the keys of namesake clusters apart, whose servers may
// assign the same transaction IDs.
func (g Group) With(number uint8, databaseID, suffix string) Group {
	return g + Group(fmt.Sprintf(" %d=%08x%s", number, crc32.ChecksumIEEE([]byte(databaseID)), suffix))
}

// Writers returns the database numbers.
func (g Group) Writers() (set core.Set) {
	for field := range strings.FieldsSeq(string(g)) {
		number, _, isWriter := strings.Cut(field, "=")
		if n, _ := strconv.Atoi(number); isWriter && n >= 1 && n <= core.MaxRMs {
			set = set.With(uint8(n))
		}
	}
	return set
}

// Has reports whether With has added exactly this writer.
func (g Group) Has(number uint8, databaseID, suffix string) bool {
	return strings.Contains(string(g)+" ", string(Group("").With(number, databaseID, suffix))+" ")
}

// names reports whether db, or a database that it has replaced, is a writer with any suffix.
func (g Group) names(db Database) bool {
	return slices.ContainsFunc(db.IDs, func(id string) bool {
		return strings.Contains(string(g), string(Group("").With(db.Number, id, "")))
	})
}
