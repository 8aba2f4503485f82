package txn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"paxoscommit/internal/link"
)

// introduceLate has the servers record a database that the handshakes omit, because it was down. No
// branch may begin in it before that: after a restart the servers await an abort only for the
// databases on record (mutant late-database-is-not-on-record). They also refuse it if its number
// belongs to another database (M11).
func (r *registry) introduceLate(ctx context.Context, num uint8) error {
	name, ids := r.identity(num)
	if r.introduce == nil || ids == "" { // there are no servers, or there is no catalog
		return nil
	}
	err := r.introduce(ctx, num, name, ids)
	if err != nil { // no operation has run in this one, so the right database may still take its place
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.ids, num)
		r.suffixes.Delete(num)
	}
	return err
}

// admittedIdentities is identities for a handshake. It omits the databases that are down, or the
// refusal of one would cost the client its servers (mutant refused-database-is-in-handshake).
func (r *registry) admittedIdentities() (names, ids map[uint8]string) {
	names, ids = r.identities()
	for num := range r.managers {
		if r.downError(num) != nil {
			delete(names, num)
			delete(ids, num)
		}
	}
	return names, ids
}

// introduce is registry.introduce. It returns once a majority has recorded the database, so that
// every quorum has a server that knows it.
func (p *paxosMode) introduce(ctx context.Context, num uint8, name, ids string) error {
	errs := make([]error, len(p.peers))
	answered := make(chan int, len(p.peers))
	for i := range p.peers {
		p.d.running.Go(func() {
			if errs[i] = p.peers[i].rejection(); errs[i] == nil {
				errs[i] = p.dialer(i+1).Introduce(ctx, p.config.Cluster, len(p.peers), num, name, ids)
			}
			answered <- i
		})
	}
	recorded := 0
	for range p.peers {
		if errs[<-answered] == nil {
			recorded++
		}
		if recorded == p.layout.Majority() {
			return nil
		}
	}
	// A refusal has the remedy, so it says more than a server that is down.
	refusal := slices.IndexFunc(errs, func(err error) bool { return errors.Is(err, link.ErrRefused) })
	return fmt.Errorf("no majority of the servers has recorded this database: %w",
		cmp.Or(errs[max(refusal, 0):]...))
}
