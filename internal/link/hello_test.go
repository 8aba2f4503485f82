package link

import (
	"crypto/tls"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestHandshakeNeedsOneCommonVersion(t *testing.T) {
	mine := Hello{Oldest: 3, Version: 4}
	for oldest := 1; oldest <= 6; oldest++ {
		for version := oldest; version <= 6; version++ {
			common := false
			for v := oldest; v <= version; v++ {
				common = common || v == 3 || v == 4
			}
			err := mine.Check(&Hello{Oldest: oldest, Version: version})
			require.Equal(t, common, err == nil, "versions %d to %d: %v", oldest, version, err)
		}
	}
}

// An advertised address ends up in the membership log and in log messages.
func TestHandshakeLimitsAdvertisedAddress(t *testing.T) {
	mine, other := hello(), hello()
	other.Addresses = map[int]string{2: strings.Repeat("a", maxAddress)}
	require.NoError(t, mine.Check(&other))
	other.Addresses[2] += "a"
	require.ErrorIs(t, mine.Check(&other), ErrRefused)
}

func TestClusterSizeIsOddAndAtMost15(t *testing.T) {
	var addresses []string
	var accepted []int
	for n := range 20 {
		if CheckServers(addresses, nil) == nil {
			accepted = append(accepted, n)
		}
		addresses = append(addresses, fmt.Sprintf("127.0.0.1:%d", 1+n))
	}
	require.Equal(t, []int{1, 3, 5, 7, 9, 11, 13, 15}, accepted)
}

func TestServerListIsValidated(t *testing.T) {
	for _, c := range []struct {
		last   string
		secure *tls.Config
		want   string
	}{
		{"localhost:3", nil, ""},
		{"db.example:3", &tls.Config{}, ""},
		{"db.example:3", nil, "without TLS only"},
		{"db.example", &tls.Config{}, "want HOST:PORT"},
		{"db.example:65536", &tls.Config{}, "want a port"},
		{"localhost:1", nil, "listed twice"},
	} {
		err := CheckServers([]string{"localhost:1", "localhost:2", c.last}, c.secure)
		if c.want == "" {
			require.NoError(t, err)
		} else {
			require.ErrorContains(t, err, c.want)
		}
	}
}
