package dbfile

import (
	"crypto/x509"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"
)

// A public authority signs certificates for anyone, so its signature alone identifies no server.
func TestVerifyCAWithoutRootCertificateChecksHostName(t *testing.T) {
	t.Setenv("PGSSLROOTCERT", "")
	db, err := parseDatabase(t.Context(),
		"1 postgres://app@db.invalid/shop?sslmode=verify-ca&sslrootcert=")
	require.NoError(t, err)
	defer db.Pool.Close()
	other := httptest.NewTLSServer(nil)
	defer other.Close()
	verify := db.Pool.Config().ConnConfig.TLSConfig.VerifyPeerCertificate
	require.ErrorAs(t, verify([][]byte{other.Certificate().Raw}, nil), new(x509.HostnameError))
}
