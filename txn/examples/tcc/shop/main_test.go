//go:build unix

package main

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestMain(m *testing.M) {
	if os.Getenv(ordersEnv) != "" {
		main()
		return
	}
	m.Run()
}

func TestGuideShowsOutputOfDemo(t *testing.T) {
	guide, err := os.ReadFile("../../../../docs/transactions/services.md")
	require.NoError(t, err)
	_, shown, _ := strings.Cut(string(guide), "$ go -C txn/examples run ./tcc/shop\n")
	shown, _, _ = strings.Cut(shown, "```")
	var out strings.Builder
	require.NoError(t, runDemo(&out))
	require.Equal(t, shown, out.String())
}
