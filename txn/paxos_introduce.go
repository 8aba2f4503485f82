package txn

import (
	"context"
	"errors"
	"fmt"

	"paxoscommit/txn/internal/catalog"
)

// introduceLate has the servers record a database whose ID the handshakes lacked, because it was
// down. No branch may begin in it before that: after a restart the servers await an abort only for
// the databases on record (mutant late-database-is-not-on-record). They also refuse it if its
// number belongs to another database (M11).
func (r *registry) introduceLate(ctx context.Context, num uint8) error {
	name, ids := r.identity(num)
	if r.introduce == nil || ids != "" {
		return nil
	}
	var now catalog.Catalog
	limited, end := r.timeouts.startInOpen(ctx, num, opCheck)
	err := end(r.updateCatalog(limited, num, func(c *catalog.Catalog) error {
		err := c.Identify(name, ids)
		now = *c
		return err
	}))
	switch {
	case errors.As(err, new(*catalog.NoSchemaError)):
		return nil // checkRules reports that
	case err != nil, now.DatabaseID == "":
		return err
	}
	// The client keeps no ID that was refused, or the servers would refuse its next handshake too.
	if err := r.introduce(ctx, num, now.Name, now.DatabaseID); err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.names[num], r.ids[num] = now.Name, now.DatabaseID
	return nil
}

// introduce is registry.introduce. It succeeds once a majority has recorded the database, or if
// only disconnected servers have not: the next handshake tells those.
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
	var failure error
	recorded := 0
	for range p.peers {
		i := <-answered
		if errs[i] == nil {
			recorded++
		} else if p.peers[i].Up() {
			failure = fmt.Errorf("server %d has not recorded this database: %w", i+1, errs[i])
		}
		if recorded > len(p.peers)/2 {
			return nil
		}
	}
	return failure
}
