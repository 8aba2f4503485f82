package link

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

const day = 24 * time.Hour

// selfSigned writes a certificate and its key to one file, which also serves as the CA file.
func selfSigned(t *testing.T, path string, validFor time.Duration) tls.Certificate {
	t.Helper()
	public, key, err := ed25519.GenerateKey(rand.Reader)
	require.NoError(t, err)
	template := &x509.Certificate{NotBefore: time.Now(), NotAfter: time.Now().Add(validFor)}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, public, key)
	require.NoError(t, err)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	require.NoError(t, err)
	text := append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})...)
	require.NoError(t, os.WriteFile(path, text, 0o600))
	return tls.Certificate{Certificate: [][]byte{cert}, PrivateKey: key}
}

// watch runs WatchCertificate for a while, and returns its log.
func watch(t *testing.T, config *tls.Config, duration time.Duration) string {
	ctx, cancel := context.WithTimeout(t.Context(), duration)
	defer cancel()
	var log strings.Builder
	utc := func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey {
			a.Value = slog.StringValue(a.Value.Time().UTC().Format("02T15:04:05"))
		}
		return a
	}
	options := &slog.HandlerOptions{ReplaceAttr: utc}
	WatchCertificate(ctx, config, slog.New(slog.NewTextHandler(&log, options)))
	return log.String()
}

// A forgotten flag must not turn TLS off.
func TestIncompleteTLSFilesAreRejected(t *testing.T) {
	for _, names := range [][3]string{
		{"cert", "", ""},
		{"", "key", ""},
		{"", "", "ca"},
		{"cert", "key", ""},
		{"cert", "", "ca"},
		{"", "key", "ca"},
	} {
		_, err := TLS(names[0], names[1], names[2])
		require.ErrorContains(t, err, "needs all three files", "%q", names)
	}
}

func TestReloadKeepsRootsThatCallerHasSet(t *testing.T) {
	path := filepath.Join(t.TempDir(), "all.pem")
	selfSigned(t, path, day)
	config, err := TLS(path, path, path)
	require.NoError(t, err)
	selfSigned(t, path, day)
	rotated, err := TLS(path, path, path)
	require.NoError(t, err)
	require.True(t, rotated.RootCAs.Equal(current(config).RootCAs))
	require.True(t, rotated.ClientCAs.Equal(current(config).ClientCAs))

	own, dials, listens := x509.NewCertPool(), config.Clone(), config.Clone()
	dials.RootCAs, listens.ClientCAs = own, own
	require.Same(t, own, current(dials).RootCAs)
	require.Same(t, own, current(listens).ClientCAs)
}

func TestCertificateExpiryOfAnyConfig(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "all.pem")
		inMemory := &tls.Config{Certificates: []tls.Certificate{selfSigned(t, path, day)}}
		fromFiles, err := TLS(path, path, path)
		require.NoError(t, err)
		for _, config := range []*tls.Config{inMemory, fromFiles} {
			require.Equal(t, day, time.Until(*CertificateExpiry(config)))
		}
		for _, config := range []*tls.Config{nil, {}} {
			require.Nil(t, CertificateExpiry(config))
			require.Empty(t, watch(t, config, time.Minute))
		}
	})
}

// The figures are those of docs/operations/security.md. A bubble starts at midnight on January 1.
func TestExpiryIsLoggedDailyDuringLast14Days(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cert := selfSigned(t, filepath.Join(t.TempDir(), "all.pem"), 15*day)
		config := &tls.Config{Certificates: []tls.Certificate{cert}}
		time.Sleep(day - time.Second)
		require.Empty(t, watch(t, config, 2*time.Second))
		require.Regexp(t, `^time=02T00:00:01 .*expires soon.*\ntime=03T00:00:01 .*expires soon.*\n$`,
			watch(t, config, day+time.Minute))
	})
}

func TestRenewalIsLoggedWithin10Seconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "all.pem")
		selfSigned(t, path, 100*day)
		config, err := TLS(path, path, path)
		require.NoError(t, err)
		logged := make(chan string, 1)
		go func() { logged <- watch(t, config, time.Minute) }()
		time.Sleep(time.Second)
		selfSigned(t, path, 200*day)
		require.Regexp(t, `^time=01T00:00:10 level=INFO msg="reloaded TLS files".*\n$`, <-logged)
	})
}
