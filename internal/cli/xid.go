package cli

import (
	"encoding/hex"
	"fmt"
	"regexp"
	"strings"

	"paxoscommit/internal/link"
)

// xid matches the XID of a branch: the commit mode, the cluster with its optional suffix, the
// transaction ID, and the number of the database. Package txn defines this stored format.
var xid = regexp.MustCompile(
	`^p[xd]1_([a-z0-9-]+)(?:\.[a-z0-9]+)?_([0-9a-f]+_[0-9a-f]+)_[0-9a-f]+$`)

// ParseTransaction returns the transaction ID that an argument names. The argument is the ID
// itself, or the XID of a branch as a database shows it: plain (pg_prepared_xacts, XA RECOVER),
// quoted (XA RECOVER FORMAT='SQL'), or in hexadecimal (XA RECOVER CONVERT XID). An XID also names
// its cluster; for an ID, cluster is empty.
func ParseTransaction(arg string) (id, cluster string, err error) {
	id = strings.Trim(arg, "'")
	for _, prefix := range []string{"0x", "X'"} {
		if digits, ok := strings.CutPrefix(id, prefix); ok {
			if decoded, err := hex.DecodeString(digits); err == nil {
				id = string(decoded)
			}
		}
	}
	if m := xid.FindStringSubmatch(id); m != nil {
		id, cluster = m[2], m[1]
	}
	if _, _, err := link.ParseID(id); err != nil {
		return "", "", fmt.Errorf("invalid transaction %.80q: want an ID such as 1000100100000007_3, "+
			"or an XID such as px1_shop_1000100100000007_3_1", arg)
	}
	return id, cluster, nil
}

// CheckCluster returns an error if an argument is an XID of another cluster. Transaction IDs are
// unique only within a cluster, so the result would describe a different transaction.
func CheckCluster(arg, ofXID, configured string) error {
	if ofXID == "" || ofXID == configured {
		return nil
	}
	return fmt.Errorf("%s belongs to cluster %q, but --cluster is %q", arg, ofXID, configured)
}
