package server

import (
	"fmt"

	"paxoscommit/internal/link"
)

// authenticate enforces M12: only the holder of a server certificate can act as a server. Without
// it, any holder of a certificate from the CA could replace a stopped server, which evicts that
// server permanently.
//
// The certificate must be valid for an address at which this server knows the sender. A server that
// has moved, or a replacement, may claim a new address. Its certificate must then be valid for the
// new address, and the server must be unreachable at its known addresses.
func (s *server) authenticate(l *link.Link) error {
	h := &l.Hello
	if s.TLS == nil || !h.Kind().FromServer() {
		return nil
	}
	peer := int(h.Server)
	verify := func(address string) error {
		if err := l.VerifyServer(s.TLS, address); err != nil {
			return fmt.Errorf("certificate is not valid for server %d at %s: %w", peer, address, err)
		}
		return nil
	}
	err := verify(s.Servers[peer-1])
	if moved := s.members.Moved(peer).Address(); moved != "" && err != nil {
		err = verify(moved)
	}
	isKnown, claimed := err == nil, h.Addresses[peer]
	if claimed == "" || isKnown && h.Replaces == "" {
		return err
	}
	// The peers will dial a replacement at the address that it claims, so that one must be valid too.
	if err := verify(claimed); err != nil || isKnown {
		return err
	}
	if s.isRunning(peer) {
		return link.StillRunning(peer)
	}
	if h.Replaces == "" {
		s.Log.Warn("peer connected from a new address; update the server list",
			"number", peer, "address", claimed)
	}
	return nil
}

// checkOwnCertificate returns an error if this server is about to replace another one, and its
// peers could not connect to it. Any other server only warns, because its peers may dial it by
// another name, such as that of a proxy.
func (s *server) checkOwnCertificate() error {
	if s.TLS == nil {
		return nil
	}
	address := s.Servers[s.ID-1]
	err := link.CheckOwnCertificate(s.TLS, address)
	switch {
	case err == nil: // the certificate is valid for this address
	case s.Replace && s.isNew:
		return fmt.Errorf("certificate is not valid for server %d at %s: %w; nothing was replaced. Use "+
			"a certificate for that host, with the usages serverAuth and clientAuth", s.ID, address, err)
	default:
		s.Log.Warn("own certificate is not valid for this server; peers may reject it",
			"address", address, "err", err)
	}
	return nil
}
