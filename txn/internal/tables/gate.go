package tables

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"paxoscommit/core"
	"paxoscommit/txn/internal/cut"
	"paxoscommit/txn/internal/rm"
)

// Session runs a query on one connection, and returns its rows as text. Its methods implement the
// portable part of cut.Gate.
type Session func(ctx context.Context, query string) ([][]string, error)

// Committed implements cut.Gate.
func (s Session) Committed(ctx context.Context, keys []cut.Key) (found []cut.Key, err error) {
	terms := make([]string, len(keys))
	for i, k := range keys {
		terms[i] = fmt.Sprintf("source = %d and seq = %d", k.Range, k.Seq)
	}
	rows, err := s(ctx, "select source, seq from paxoscommit.decision where committed = 1 and ("+
		strings.Join(terms, " or ")+")")
	for _, row := range rows {
		var k cut.Key
		if _, err := fmt.Sscan(row[0]+" "+row[1], &k.Range, &k.Seq); err != nil {
			return nil, err
		}
		found = append(found, k)
	}
	return found, err
}

// Ranges implements cut.Gate.
func (s Session) Ranges(ctx context.Context, ids []int64) (found []int64, err error) {
	terms := make([]string, len(ids))
	for i, id := range ids {
		terms[i] = strconv.FormatInt(id, 10)
	}
	rows, err := s(ctx, "select id from paxoscommit.source where id in ("+
		strings.Join(terms, ", ")+")")
	for _, row := range rows {
		id, err := strconv.ParseInt(row[0], 10, 64)
		if err != nil {
			return nil, err
		}
		found = append(found, id)
	}
	return found, err
}

// ReadMarkers runs a query for the column members of marker rows. It returns cut.ErrServers if the
// cluster is registered with servers, which a client does before its first transaction (V6, mutant
// view-ignores-servers).
func (s Session) ReadMarkers(ctx context.Context, cluster, query string) ([]cut.Marker, error) {
	rows, err := s(ctx, "select 'marker', members from ("+query+") markers union all "+
		"select 'servers', '' from paxoscommit.clusters where servers <> '' and cluster = '"+cluster+"'")
	var markers []cut.Marker
	for _, row := range rows {
		if row[0] == "servers" {
			return nil, cut.ErrServers
		}
		if row[1] == "" { // its last resource is retired
			continue
		}
		n, id, _ := rm.ParseParticipant(strings.TrimSpace(row[1]))
		if n < 1 || n > core.MaxRMs {
			return nil, fmt.Errorf("invalid marker row %q in paxoscommit.source", row[1])
		}
		markers = append(markers, cut.Marker{Decider: n, DatabaseID: id})
	}
	return markers, err
}
