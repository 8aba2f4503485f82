package cli

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRejectPasswords(t *testing.T) {
	for _, address := range []string{
		"postgres://app:hush@db/shop", "--servers=postgres://app:hu/sh@db", "app:hush@tcp(db)/",
		"app:hush@db:3306/", "host=db password=hush", "postgres://db/shop?password=hush",
	} {
		err := rejectPasswords([]string{"finish", address})
		require.Error(t, err, address)
		require.NotContains(t, err.Error(), "hu")
	}
	require.NoError(t, rejectPasswords([]string{
		"--servers=10.0.0.1:7501,[::1]:7501", `C:\certs\me@example.com.pem`, "C:/me@home/ca.pem",
		"/var/lib/paxoscommit@1", "passwords.txt", "'px1_shop_1000100100000007_3_1'",
	}))
}
