package link

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"time"
)

// CheckLoopback returns an error for an address that other machines can reach. It resolves no name
// but localhost.
func CheckLoopback(address string) error {
	host, err := hostOf(address)
	if err != nil {
		return err
	}
	if ip := net.ParseIP(host); host == "localhost" || ip != nil && ip.IsLoopback() {
		return nil
	}
	return fmt.Errorf("address %.80q: without TLS only 127.0.0.1, ::1 and localhost are allowed",
		address)
}

// hostOf returns the host of an address, or an error if the address cannot be dialled.
func hostOf(address string) (host string, err error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return "", fmt.Errorf("address %.80q: want HOST:PORT, such as 127.0.0.1:7501", address)
	}
	if _, err = net.LookupPort("tcp", port); err != nil {
		return "", fmt.Errorf("address %.80q: want a port from 1 to 65535", address)
	}
	return host, nil
}

// explain says what an error of a connection means to the side that has dialled. It leaves out the
// local port, which is another one each time.
func explain(err error) error {
	var foreign x509.UnknownAuthorityError
	var invalid x509.CertificateInvalidError
	var op *net.OpError
	switch {
	case errors.As(err, &foreign):
		return fmt.Errorf("%w: its certificate is of another authority: %w", ErrRefused, err)
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired: // its text has the time in it
		return fmt.Errorf("%w: its certificate has expired, or is not valid yet: it is for %s to %s",
			ErrRefused, invalid.Cert.NotBefore.UTC().Format(time.DateTime),
			invalid.Cert.NotAfter.UTC().Format(time.DateTime))
	case errors.Is(err, io.EOF):
		return errors.New("it has closed the connection, and its log says why")
	case !errors.As(err, &op):
		return err
	case op.Op == "remote error": // an alert of TLS
		return fmt.Errorf("%w: it does not take the certificate of this side: %w", ErrRefused, err)
	case op.Source != nil:
		return op.Err
	}
	return err
}
