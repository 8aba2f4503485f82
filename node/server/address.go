package server

import (
	"context"

	"paxoscommit/internal/link"
)

// A server that replaces a lost one may run at another address. It names that address to the other
// servers, which write it down and tell it to services: see link.Moved.

// announceAddress notes the address of a server that replaces a lost one. If that address is new,
// it closes the connections of services. They connect again at once, and read it in the hello.
func (s *server) announceAddress(ctx context.Context, h *link.Hello) error {
	isNew, err := s.members.SetAddress(int(h.Server), h.Addresses[int(h.Server)])
	if isNew && s.isVoter() {
		s.Log.Info("closes the connections of services, to tell them the address of a new server",
			"number", h.Server, "address", h.Addresses[int(h.Server)])
		s.do(ctx, func() {
			for l := range s.clients.links {
				l.Close()
			}
		})
	}
	return err
}
