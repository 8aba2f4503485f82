package audit

import (
	"fmt"
	"strings"
)

// Loss is a row of the table lost: another database's receipt, which this one lacks. Its Position
// is by the clock of CommittedIn.
type Loss struct {
	Receipt
	CommittedIn uint8
	IsRepaired  bool
}

// These prefixes are stored.
const (
	gapPrefix       = "unknown-"     // of Loss.Tx
	suspectPrefix   = "transaction " // of the note of a gap that concerns one transaction
	withdrawnPrefix = "(withdrawn) " // of Loss.Group; no cluster has such a name
)

// IsGap reports whether the Loss with this ID stands for a period or a transaction whose state the
// audit cannot tell.
func IsGap(tx string) bool { return strings.HasPrefix(tx, gapPrefix) }

// gapID names the gap that a time causes among the receipts of a database.
func gapID(number uint8, at int64) string { return fmt.Sprintf("%s%d-%d", gapPrefix, number, at) }

// suspectID names the gap of one transaction. It omits the participants to fit the column.
func suspectID(tx string) string {
	id, _, _ := strings.Cut(tx, "_")
	return gapPrefix + id
}

// transaction returns the ID of the transaction that the row concerns, or "" for a period.
func (l Loss) transaction() string {
	if !IsGap(l.Tx) {
		return l.Tx
	}
	rest, isSuspect := strings.CutPrefix(l.Note, suspectPrefix)
	if !isSuspect {
		return ""
	}
	tx, _, _ := strings.Cut(rest, " ")
	return tx
}

// Withdrawn returns the group of g's tombstones. A tombstone is a row of the table lost for a
// transaction that all writers have lost. It counts as repaired, so that no repair selects it.
func (g Group) Withdrawn() Group { return withdrawnPrefix + g }

// IsWithdrawn reports whether g is a result of Withdrawn.
func (g Group) IsWithdrawn() bool { return g != g.original() }

func (g Group) original() Group { return Group(strings.TrimPrefix(string(g), withdrawnPrefix)) }

func (l Loss) isListed() bool { return !l.IsRepaired && !IsGap(l.Tx) }

func (l Loss) isRepair() bool { return l.IsRepaired && !l.Group.IsWithdrawn() }

func (l Loss) hasKeyOf(other Loss) bool { return l.Tx == other.Tx && l.Group == other.Group }

// withSuspectIDs returns the IDs of all rows that can concern these transactions.
func withSuspectIDs(transactions []string) (ids []string) {
	for _, tx := range transactions {
		ids = append(ids, tx, suspectID(tx))
	}
	return ids
}
