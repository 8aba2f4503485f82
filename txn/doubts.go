package txn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/link"
)

// Doubt is a transaction that is not over: a database holds it prepared, with its locks, or has not
// applied its outcome.
type Doubt struct {
	ID      string `json:"id"`
	Cluster string `json:"cluster"` // of the services that have begun it
	// Seconds is the least age of the transaction. MariaDB does not always tell the true age.
	Seconds   int   `json:"seconds"`
	Databases []int `json:"databases"` // that take part
	Prepared  []int `json:"prepared"`  // those of them that hold it prepared
	// Outcome is committed, aborted, open, forgotten or unknown. It is unknown if the servers or the
	// database that may know it have not answered.
	Outcome string `json:"outcome"`
	Next    string `json:"next"` // what happens next, or what a person must do
}

// Doubts lists the transactions that have been in doubt for longer than Config.Grace, the oldest
// first. It changes nothing. The error names the databases that have not answered, and says if too
// few servers have. With an error, the list still has what the others have reported.
func (c *Client) Doubts(ctx context.Context) ([]Doubt, error) { return doubts(ctx, c.config) }

// Doubts is like Client.Doubts, but needs no Client, so it works when Open fails because a database
// or the servers are down. An empty list comes with an error if the cluster uses a database that
// config does not name.
func Doubts(ctx context.Context, config Config) ([]Doubt, error) {
	if _, err := config.check(); err != nil {
		return nil, err
	}
	defer func() { // otherwise each call with new pools would leak sessions
		for _, db := range config.Databases {
			db.close()
		}
	}()
	list, err := doubts(ctx, config)
	if err == nil && len(list) == 0 {
		err = lacks(ctx, config)
	}
	return list, err
}

// lacks returns an error if the servers, or the source table of a database, know a database that
// config does not name. That database may hold a prepared transaction of which no server has heard.
func lacks(ctx context.Context, config Config) error {
	v, err := newView(ctx, config)
	if err != nil {
		return err
	}
	for _, st := range v.servers {
		for i := 0; st != nil && i < len(st.Databases); i++ {
			if n := st.Databases[i]; v.databases[uint8(n)] == nil {
				return lacking(n)
			}
		}
	}
	for _, rm := range slices.Sorted(maps.Keys(v.databases)) {
		var rows [][]string
		if err == nil {
			rows, err = v.read(ctx, rm, "select distinct members from paxoscommit.source "+
				"where cluster = '"+config.Cluster+"'")
		}
		for _, row := range rows {
			for _, member := range strings.Fields(row[0]) {
				if n, _ := cutMember(member); v.databases[n] == nil {
					return lacking(int(n))
				}
			}
		}
	}
	return errors.Join(err, v.silence())
}

func lacking(number int) error {
	return fmt.Errorf("txn: database %d takes part too, and may hold something: name it", number)
}

func doubts(ctx context.Context, config Config) ([]Doubt, error) {
	v, err := newView(ctx, config)
	if err != nil {
		return nil, err
	}
	all, err := v.look(ctx)
	err = errors.Join(err, v.silence())
	list := []Doubt{}
	var asking sync.WaitGroup
	turns := make(chan bool, 8) // a server needs 2 seconds for a forgotten transaction
	for _, s := range all {
		if s.isOver() {
			continue
		}
		turns <- true
		asking.Go(func() {
			d := v.doubt(ctx, s)
			v.mu.Lock()
			if d.Outcome != string(link.BecameCommitted) && d.Outcome != string(link.BecameAborted) ||
				v.mayWait(s) != 0 {
				list = append(list, d)
			}
			v.mu.Unlock()
			<-turns
		})
	}
	asking.Wait()
	slices.SortFunc(list, func(a, b Doubt) int {
		return cmp.Or(b.Seconds-a.Seconds, strings.Compare(a.ID, b.ID))
	})
	return list, err
}

// suspect is a transaction that may be in doubt.
type suspect struct {
	tx      core.TxID
	members core.Set
	cluster string
	isOurs  bool             // that cluster is the one of the configuration
	names   map[uint8]string // what it is called in the databases that hold it
	seconds int
	open    *link.Open // what a server says of it
}

// isOver tells whether all databases have applied the outcome. Some servers may not know that yet.
func (s *suspect) isOver() bool { return s.open != nil && s.open.Outcome != "" && s.waits() == 0 }

func (s *suspect) prepared() (set core.Set) {
	for rm := range s.names {
		set = set.With(rm)
	}
	return set
}

// view is what databases and servers show at one time.
type view struct {
	config    Config
	databases map[uint8]Database
	servers   []*link.Status // nil: has not answered
	silent    []error        // why, for each of them

	mu   sync.Mutex
	all  map[string]*suspect
	down map[uint8]error
}

func newView(ctx context.Context, config Config) (*view, error) {
	databases, err := config.check()
	if err != nil {
		return nil, err
	}
	v := &view{config: config, databases: databases}
	for range config.Servers {
		v.servers = append(v.servers, &link.Status{}) // so that it is asked
	}
	v.servers, v.silent = v.ask(ctx, link.AskStatus)
	return v, nil
}

// ask asks, at the same time, all servers that have answered before. silent has the error of each
// server that does not answer.
func (v *view) ask(ctx context.Context, question string) (all []*link.Status, silent []error) {
	dialers := make([]*link.Dialer, len(v.servers))
	for i, before := range v.servers {
		if before != nil {
			dialers[i] = &link.Dialer{
				Number: i + 1, Address: v.config.Servers[i], TLS: v.config.TLS, Net: v.config.dial,
			}
		}
	}
	all, silent = link.AskAll(ctx, dialers, v.config.Cluster, question, v.config.AnswerTime)
	for i, d := range dialers {
		if d == nil {
			silent[i] = v.silent[i]
		}
	}
	return all, silent
}

// silence returns an error if too few servers have answered. An empty list would then prove
// nothing, because the others may know of more.
func (v *view) silence() error {
	hasAnswered := func(st *link.Status) bool { return st != nil }
	switch {
	case len(v.servers) == 0 || v.hasMajority():
		return nil
	case !slices.ContainsFunc(v.servers, hasAnswered):
		return fmt.Errorf("txn: no server has answered: %w", v.silent[0])
	}
	err := errors.New("txn: too few servers take part")
	for i, st := range v.servers {
		switch {
		case st == nil:
			err = fmt.Errorf("%w; server %d: %w", err, i+1, v.silent[i])
		case !st.Ready:
			err = fmt.Errorf("%w; server %d: %s", err, i+1, st.Why)
		}
	}
	return err
}

// look returns the transactions that are older than Config.Grace. If it finds a younger one, it
// waits for Config.Grace and looks again, because most young transactions are simply committing.
func (v *view) look(ctx context.Context) (map[string]*suspect, error) {
	err := v.lookOnce(ctx)
	first, isYoung := v.all, false
	for _, s := range first {
		isYoung = isYoung || s.age() < v.config.Grace
	}
	if isYoung {
		select {
		case <-time.After(v.config.Grace):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		v.servers, v.silent = v.ask(ctx, link.AskStatus)
		err = v.lookOnce(ctx)
		for key, s := range v.all {
			if first[key] == nil {
				delete(v.all, key)
			}
			s.seconds = max(s.seconds, int(v.config.Grace.Seconds()))
		}
	}
	return v.all, err
}

func (s *suspect) age() time.Duration { return time.Duration(s.seconds) * time.Second }

func (v *view) lookOnce(ctx context.Context) error {
	v.all, v.down = map[string]*suspect{}, map[uint8]error{}
	var members core.Set
	for rm := range v.databases {
		members = members.With(rm)
	}
	each(members, func(rm uint8) error { //nolint:errcheck // they are in down
		ctx, cancel := context.WithTimeout(ctx, v.config.AnswerTime)
		defer cancel()
		err := v.lookInto(ctx, rm)
		if err != nil && ctx.Err() != nil {
			err = fmt.Errorf("no answer in %v: %w", v.config.AnswerTime, err)
		}
		v.mu.Lock()
		defer v.mu.Unlock()
		if err != nil {
			v.down[rm] = fmt.Errorf("txn: database %d: %w", rm, err)
		}
		return nil
	})
	for _, st := range v.servers {
		if st == nil {
			continue
		}
		for _, open := range st.Transactions {
			if tx, members, err := link.ParseID(open.ID); err == nil {
				s := v.suspect(v.config.Cluster, true, tx, members)
				s.seconds = max(s.seconds, open.Seconds)
				if s.open == nil || s.open.Outcome == "" || len(open.Missing) < len(s.open.Missing) {
					s.open = &open
				}
			}
		}
	}
	var errs []error
	for s := members; s != 0; s &= s - 1 {
		errs = append(errs, v.down[s.First()])
	}
	return errors.Join(errs...)
}

func (v *view) suspect(cluster string, isOurs bool, tx core.TxID, members core.Set) *suspect {
	key := fmt.Sprint(isOurs, cluster, tx, members)
	if v.all[key] == nil {
		v.all[key] = &suspect{
			tx: tx, members: members, cluster: cluster, isOurs: isOurs, names: map[uint8]string{},
		}
	}
	return v.all[key]
}

// lookInto notes what a database holds.
func (v *view) lookInto(ctx context.Context, rm uint8) error {
	list, err := v.databases[rm].shows(ctx)
	if err != nil {
		return err
	}
	uses, err := v.uses(ctx, rm)
	if err != nil {
		return err
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, h := range list {
		cluster, p, members, ok := splitName(h.name)
		if !ok {
			continue // another program has prepared it
		}
		isOurs := v.isOurs(cluster, uses, h.name)
		if isOurs {
			if cluster = v.config.Cluster; p.rm != rm {
				return fmt.Errorf("it holds %s, so it is database %d of cluster %s", h.name, p.rm, cluster)
			}
		}
		s := v.suspect(cluster, isOurs, p.tx, members)
		s.names[p.rm] = h.name
		s.seconds = max(s.seconds, h.seconds)
	}
	return nil
}

// uses returns the rows that a database has for clusters of this name: see identity.go. It returns
// an error if the database has another number there. Otherwise an operator who mixes up two numbers
// would see that a database holds nothing, and take the transaction for committed.
func (v *view) uses(ctx context.Context, rm uint8) (uses []use, err error) {
	rows, err := v.read(ctx, rm, "select mark, number, servers from paxoscommit.clusters "+
		"where cluster = '"+v.config.Cluster+"'")
	for _, row := range rows {
		u := use{row[0], parseNumber(row[1]), row[2]}
		if uses = append(uses, u); u.number != int(rm) && v.isServedBy(u) {
			return nil, fmt.Errorf("it is database %d of cluster %s", u.number, v.config.Cluster)
		}
	}
	return uses, err
}

// isServedBy tells whether the servers that have answered belong to the cluster of row u. If no
// server has answered, every row matches.
func (v *view) isServedBy(u use) bool {
	isKnown := u.servers == ""
	isAsked := false
	for _, st := range v.servers {
		if st != nil && st.Folder != "" {
			isAsked = true
			isKnown = isKnown || slices.Contains(strings.Fields(u.servers), st.Folder)
		}
	}
	return isKnown || !isAsked
}

// isOurs tells whether a prepared transaction with this name belongs to the configured cluster.
func (v *view) isOurs(cluster string, uses []use, name string) bool {
	cluster, mark, _ := strings.Cut(cluster, ".")
	if cluster != v.config.Cluster || strings.HasPrefix(name, decidedPrefix) {
		return cluster == v.config.Cluster
	}
	for _, u := range uses {
		if u.mark == mark {
			return v.isServedBy(u)
		}
	}
	return len(uses) == 0 && mark == ""
}
