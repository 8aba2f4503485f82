package link

import (
	"crypto/tls"
	"fmt"
	"net"
)

// CheckAddress validates a HOST:PORT address. Without TLS it must be a loopback address.
func CheckAddress(address string, secure *tls.Config) error {
	if secure == nil {
		return CheckLoopback(address)
	}
	_, err := hostOf(address)
	return err
}

// CheckLoopback returns an error unless address is a loopback address. The only host name that it
// accepts is localhost.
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

// hostOf returns the host of an address, or an error if the address cannot be dialed.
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
