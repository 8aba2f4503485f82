package link

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync/atomic"
	"time"
)

// tlsFiles is read again for each connection, because operators replace it before it expires.
type tlsFiles struct {
	cert, key string
	last      atomic.Pointer[tls.Certificate]
}

// read returns the certificate. While its files cannot be read or do not match, read returns the
// last good certificate.
func (c *tlsFiles) read() (*tls.Certificate, error) {
	pair, err := tls.LoadX509KeyPair(c.cert, c.key)
	if err == nil {
		c.last.Store(&pair)
		return &pair, nil
	}
	if last := c.last.Load(); last != nil {
		return last, nil
	}
	return nil, fmt.Errorf("certificate %s with key %s: %w", c.cert, c.key, err)
}

// TLS returns the configuration for both ends of a link. Each side shows its certificate, and
// requires that the same authority has signed the other side's. The files are PEM.
func TLS(cert, key, authority string) (*tls.Config, error) {
	if cert == "" && key == "" && authority == "" {
		return nil, nil
	}
	if cert == "" || key == "" || authority == "" {
		return nil, errors.New("TLS needs all three: a certificate, its key and an authority")
	}
	c := &tlsFiles{cert: cert, key: key}
	if _, err := c.read(); err != nil {
		return nil, err
	}
	text, err := os.ReadFile(authority)
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("%s: no certificate in it", authority)
	}
	return &tls.Config{
		MinVersion: tls.VersionTLS13, RootCAs: pool, ClientCAs: pool,
		ClientAuth:     tls.RequireAndVerifyClientCert,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return c.read() },
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return c.read()
		},
	}, nil
}

// expiryWarning is how long before the end of a certificate the log begins to warn, each day.
const expiryWarning = 14 * 24 * time.Hour

// WatchCertificate logs a warning each day if this side's certificate expires soon. It runs until
// the context ends.
func WatchCertificate(ctx context.Context, config *tls.Config, log *slog.Logger) {
	for config != nil {
		if c := leaf(config); c != nil && time.Until(c.NotAfter) < expiryWarning {
			log.Warn("the certificate of this side ends soon, and then nothing connects: replace its files",
				"ends", c.NotAfter)
		}
		select {
		case <-time.After(24 * time.Hour):
		case <-ctx.Done():
			return
		}
	}
}

// leaf returns the certificate that a configuration shows to servers, or nil.
func leaf(config *tls.Config) *x509.Certificate {
	var pair *tls.Certificate
	if config.GetClientCertificate != nil {
		pair, _ = config.GetClientCertificate(&tls.CertificateRequestInfo{}) // nil if there is none
	} else if len(config.Certificates) > 0 {
		pair = &config.Certificates[0]
	}
	if pair == nil || len(pair.Certificate) == 0 {
		return nil
	}
	c, err := x509.ParseCertificate(pair.Certificate[0])
	if err != nil {
		return nil
	}
	return c
}

// Ends returns when the certificate of a configuration expires, or nil if there is none.
func Ends(config *tls.Config) *time.Time {
	if config == nil {
		return nil
	}
	c := leaf(config)
	if c == nil {
		return nil
	}
	return &c.NotAfter
}
