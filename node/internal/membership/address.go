package membership

import "paxoscommit/internal/link"

// SetAddress records the address that a replacement server has announced, and reports whether it
// is new. An address is recorded even if it is the configured one, because a client may have an
// older server list. SetAddress ignores this server, and numbers outside the cluster.
func (s *Store) SetAddress(server int, address string) (changed bool, err error) {
	if server < 1 || server > s.servers || server == s.self || address == "" {
		return false, nil
	}
	defer s.lock()()
	if address == s.moved[server].Address() {
		return false, nil
	}
	return true, s.persist(record{Server: server, Address: address})
}

// Addresses returns the announced addresses by server number. It is lock-free.
func (s *Store) Addresses() map[int]string {
	all := map[int]string{}
	for server := range s.moved {
		if address := s.moved[server].Address(); address != "" {
			all[server] = address
		}
	}
	return all
}

// Moved returns the announced address of a server, in the form that a link.Dialer follows. It is
// lock-free.
func (s *Store) Moved(server int) *link.Moved { return &s.moved[server] }
