package server

import (
	"testing"

	"paxoscommit/core"

	"github.com/stretchr/testify/require"
)

// A retry must not scan the table, whatever its size.
func TestOnlyNewRoutePrunesOldOnes(t *testing.T) {
	routes := map[core.TxID]route{}
	for seq := range uint32(1000) {
		routes[core.TxID{Seq: seq}] = route{} // expired
	}
	addRoute(routes, core.TxID{Seq: 0}, nil)
	require.Len(t, routes, 1000)
	for seq := range uint32(1000) {
		addRoute(routes, core.TxID{Origin: 1, Seq: seq}, nil)
	}
	require.Len(t, routes, 1001)
}
