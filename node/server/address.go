package server

import (
	"context"

	"paxoscommit/internal/link"
)

// A server that replaces a lost one may run at another address. It names that address to the other
// servers, which write it down and tell it to services: see link.Moved.

// addresses returns those that other servers have named, by the number of the server.
func (f *folders) addresses() map[int]string {
	all := map[int]string{}
	for n := range f.moved {
		if address := f.moved[n].Address(); address != "" {
			all[n] = address
		}
	}
	return all
}

// noteAddress writes down where another server runs, and tells whether that is news. It does so
// even if its own list has that address, because a service may have an older list.
func (s *server) noteAddress(number int, address string) (isNew bool, err error) {
	if number < 1 || number > len(s.Servers) || number == s.ID || address == "" {
		return false, nil
	}
	f := s.folders
	f.turn <- struct{}{}
	defer func() { <-f.turn }()
	if address == f.moved[number].Address() {
		return false, nil
	}
	return true, f.write(folderNote{Server: number, Address: address})
}

// followNewServer notes the address of a server that replaces a lost one. If that address is new,
// it closes the connections of services. They connect again at once, and read it in the hello.
func (s *server) followNewServer(ctx context.Context, h *link.Hello) error {
	isNew, err := s.noteAddress(int(h.Server), h.Addresses[int(h.Server)])
	if isNew && s.takesPart() {
		s.Log.Info("closes the connections of services, to tell them the address of a new server",
			"number", h.Server, "address", h.Addresses[int(h.Server)])
		s.do(ctx, func() {
			for l := range s.services.links {
				l.Close()
			}
		})
	}
	return err
}
