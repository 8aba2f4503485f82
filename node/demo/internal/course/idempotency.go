package course

import (
	"crypto/sha256"
	"fmt"

	"paxoscommit/internal/wire"
)

// answers holds the responses sent for a request that began a transaction.
type answers struct {
	told []func()
}

// send sends a response, and keeps it for repeated requests. The closure stays in memory, so it
// must not reference the transaction.
func (a *answers) send(send func()) {
	a.told = append(a.told, send)
	send()
}

// handler handles a request.
type handler func(l *wire.Line, h *wire.Head, r *request) error

// once makes a request idempotent: it begins one transaction, however often a client retries it.
func (s *Session) once(begin handler) handler {
	return func(l *wire.Line, h *wire.Head, r *request) error {
		key := sha256.Sum256(fmt.Appendf(nil, "%q %s", l.Src, l.Body))
		if before := s.answered[key]; before != nil {
			for _, tell := range before.told {
				tell()
			}
			return nil
		}
		r.answers = &answers{}
		err := begin(&wire.Line{Src: l.Src, Dest: l.Dest}, h, r)
		if err == nil {
			s.answered[key] = r.answers
		}
		return err
	}
}
