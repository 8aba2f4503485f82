package txn

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"paxoscommit/internal/simtime"

	"github.com/stretchr/testify/require"
)

// The processes of a simulated run.
var (
	simServers  = []string{"server1", "server2", "server3"}
	simServices = []string{"service1", "service2"}
	simDBs      = []string{"db1", "db2"}
)

const (
	simRows        = 3 // that transactions of all services share
	simClients     = 3 // of a service
	simFaultPeriod = 5 * time.Second
)

// simPlan is what happens in a run, apart from what follows from the seed.
type simPlan struct {
	seed     uint64
	faults   []simtime.Fault
	requests []simRequest
	// crashResets sets simtime.Config.CrashResets. The text of a plan does not include it.
	crashResets bool
	// lastResource selects last-resource mode.
	lastResource []string
	replacements []string      // servers that are replaced, one after the other
	poolSize     int           // of each service and database; 0 means 2
	size         int           // of the cluster; 0 means 3
	period       time.Duration // of faults; 0 means simFaultPeriod
	keep         int           // outcomes that a server retains; 0 means the default
}

// servers returns the machines on which the servers first run.
func (p *simPlan) servers() (names []string) {
	for i := range cmp.Or(p.size, len(simServers)) {
		names = append(names, fmt.Sprint("server", i+1))
	}
	return names
}

// machineNames adds the spare machines: server2b and server2c can replace server2.
func (p *simPlan) machineNames() []string {
	names := p.servers()
	for _, f := range p.faults {
		if f.Kind == "launch" {
			names = append(names, f.Who[0])
		}
	}
	return names
}

func (p *simPlan) replacesServers() bool {
	return len(p.replacements) > 0 || len(p.machineNames()) > len(p.servers())
}

// simRequest is a transaction that a client begins. As text it is, for example,
//
//	move row 2 by service1 client 1 at 1.2s within 300ms named
type simRequest struct {
	kind    string // one of simKinds
	row     int
	service int
	client  int
	at      time.Duration
	within  time.Duration // how long Commit may take, unless it is 0
	named   bool          // the application calls Tx.ID first
}

// simKinds has the kinds of requests, each repeated by its weight.
var simKinds = []string{
	"move", "move", "move", "move", // adds 1 to a row of both databases
	"read", "read", // reads that row in both
	"alone",   // adds 1 in the second database, and only reads in the first one
	"stale",   // the same, but the first one's COMMIT fails
	"drop",    // adds 1 in both, and rolls back
	"one",     // adds 1 in the first database, and does not use the other one
	"finally", // a move whose second part is in Tx.Finally
	"regret",  // the same, but that function fails after its write
	"early",   // a move whose outcome is queried before its Commit
}

func isSimRequest(kind string) bool {
	return slices.Contains(simKinds, kind) || slices.Contains(simProgressKinds, kind)
}

func randomSimPlan(seed uint64) simPlan {
	r := rand.New(rand.NewPCG(seed, 1<<40))
	choice := simtime.Choice{
		Processes: slices.Concat(simServers, simServices, simDBs), Events: map[string]int{},
		Until: simFaultPeriod, Longest: 4 * time.Second,
	}
	for i, s := range simServers {
		choice.Events["sync "+s] = 100
		choice.Links = append(choice.Links, [2]string{s, simServers[(i+1)%len(simServers)]})
		for _, service := range simServices {
			choice.Links = append(choice.Links, [2]string{service, s})
		}
	}
	for _, d := range simDBs {
		choice.Events["prepared "+d], choice.Events["finished "+d] = 50, 50
		for _, service := range simServices {
			choice.Links = append(choice.Links, [2]string{service, d}, [2]string{service, d})
		}
	}
	p := simPlan{seed: seed, lastResource: [][]string{nil, nil, simServices, simServices[:1]}[seed%4]}
	if p.lastResource != nil {
		choice.Events["decided db2"] = 50
	}
	for range 2 {
		d := simDBs[p.postgres()]
		choice.Links = append(choice.Links, [2]string{d, d + "-standby"})
	}
	p.faults = choice.Faults(r, r.IntN(8))
	for i := range p.faults { // a cluster can lose one disk
		f := &p.faults[i]
		if f.Kind == "crash" && strings.HasPrefix(f.Who[0], "server") && r.IntN(5) == 0 {
			f.Kind, f.Who = "wipe", f.Who[:1]
			break
		}
	}
	for s := range simServices {
		for c := range simClients {
			for at := time.Duration(0); at < simFaultPeriod; {
				at += time.Duration(r.Int64N(400)) * time.Millisecond
				q := simRequest{
					kind: simKinds[r.IntN(len(simKinds))], row: r.IntN(simRows), service: s, client: c, at: at,
					named: r.IntN(2) == 0,
				}
				if r.IntN(2) == 0 {
					q.within = time.Duration(1+r.Int64N(3000)) * time.Millisecond
				}
				p.requests = append(p.requests, q)
			}
		}
	}
	p.addReplacements(r, choice)
	return p
}

// wiped returns the server that loses its disk, or "".
func (p simPlan) wiped() string {
	for _, f := range p.faults {
		if f.Kind == "wipe" {
			return f.Who[0]
		}
	}
	return ""
}

// postgres returns the index of the PostgreSQL database, which has a standby. The other one is
// MariaDB. Each is the last resource in some runs.
func (p *simPlan) postgres() int {
	if p.lastResource == nil {
		return 0
	}
	return int(p.seed / 4 % 2)
}

func (q simRequest) String() string {
	text := fmt.Sprintf("%s row %d by %s client %d at %v", q.kind, q.row, simServices[q.service],
		q.client, q.at)
	if q.within > 0 {
		text += " within " + q.within.String()
	}
	if q.named {
		text += " named"
	}
	return text
}

func parseSimRequest(text string) (q simRequest, err error) {
	var service, at string
	wrong := fmt.Errorf("invalid request: %q", text)
	n, _ := fmt.Sscanf(text, "%s row %d by %s client %d at %s", &q.kind, &q.row, &service,
		&q.client, &at)
	q.service = slices.Index(simServices, service)
	if n < 5 || !isSimRequest(q.kind) || q.service < 0 || q.row >= simRows ||
		q.client >= simClients {
		return q, wrong
	}
	if q.at, err = time.ParseDuration(at); err != nil {
		return q, err
	}
	text, q.named = strings.CutSuffix(text, " named")
	if _, within, ok := strings.Cut(text, " within "); ok {
		q.within, err = time.ParseDuration(within)
	}
	return q, err
}

// String returns the plan as parseSimPlan reads it.
func (p simPlan) String() string {
	lines := []string{"seed " + strconv.FormatUint(p.seed, 10)}
	for _, s := range p.lastResource {
		lines = append(lines, "without servers: "+s)
	}
	for _, s := range p.replacements {
		lines = append(lines, "replace "+s)
	}
	if p.size > 0 {
		lines = append(lines, "servers "+strconv.Itoa(p.size))
	}
	if p.period > 0 {
		lines = append(lines, "period "+p.period.String())
	}
	if p.keep > 0 {
		lines = append(lines, "keep "+strconv.Itoa(p.keep))
	}
	if p.poolSize > 0 {
		lines = append(lines, "pool "+strconv.Itoa(p.poolSize))
	}
	for _, f := range p.faults {
		lines = append(lines, f.String())
	}
	for _, q := range p.requests {
		lines = append(lines, q.String())
	}
	return strings.Join(lines, "\n")
}

func parseSimPlan(text string) (p simPlan, err error) {
	for _, line := range strings.FieldsFunc(text, func(r rune) bool { return r == '\n' || r == ';' }) {
		line = strings.TrimSpace(line)
		word, rest, _ := strings.Cut(line, " ")
		switch {
		case line == "":
		case word == "seed":
			p.seed, err = strconv.ParseUint(rest, 10, 64)
		case word == "pool":
			p.poolSize, err = strconv.Atoi(rest)
		case word == "keep":
			p.keep, err = strconv.Atoi(rest)
		case word == "servers":
			p.size, err = strconv.Atoi(rest)
		case word == "period":
			p.period, err = time.ParseDuration(rest)
		case word == "without":
			p.lastResource = append(p.lastResource, strings.TrimPrefix(line, "without servers: "))
		case word == "replace":
			p.replacements = append(p.replacements, rest)
		case isSimRequest(word):
			var q simRequest
			q, err = parseSimRequest(line)
			p.requests = append(p.requests, q)
		default:
			var f simtime.Fault
			f, err = parseSimFault(line)
			p.faults = append(p.faults, f)
		}
		if err != nil {
			return p, err
		}
	}
	return p, nil
}

// minimize returns a smaller plan that still fails.
func (p simPlan) minimize(fails func(simPlan) bool) simPlan {
	stillFails := func() bool { return fails(p) }
	shortenField(&p.replacements, stillFails)
	shortenField(&p.faults, stillFails)
	shortenField(&p.requests, stillFails)
	return p
}

func shortenField[T any](field *[]T, fails func() bool) {
	*field = simtime.Shorten(*field, func(some []T) bool {
		*field = some
		return fails()
	})
}

func TestSimPlanText(t *testing.T) {
	t.Parallel()
	for seed := range uint64(100) {
		p := randomSimPlan(seed)
		if seed >= 70 {
			p = randomServerPlan(seed)
		}
		if seed >= 90 {
			p = randomLagPlan(seed)
		}
		p.poolSize = int(seed % 2)
		again, err := parseSimPlan(strings.ReplaceAll(p.String(), "\n", "; "))
		require.NoError(t, err)
		require.Equal(t, p.String(), again.String())
		require.Equal(t, p.requests, again.requests)
	}
	for _, wrong := range []string{
		"seed x", "move row 9 by service1 client 0 at 1s", "move row 0 by db1 client 0 at 1s", "hello",
		"read row 0 by service1 client 0 at noon", "read row 0 by service1 client 0 at 1s within x",
	} {
		_, err := parseSimPlan(wrong)
		require.Error(t, err, wrong)
	}
}
