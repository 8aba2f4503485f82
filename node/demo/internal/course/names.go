package course

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"

	"paxoscommit/core"
	"paxoscommit/core/bank"
	"paxoscommit/core/driver"
	"paxoscommit/internal/wire"
	"paxoscommit/node/internal/process"
)

// maxProcesses limits the processes that one node hosts, each of which keeps two files open.
const maxProcesses = 400

// Errors of a data directory.
var (
	ErrLost     = errors.New("course: a log of this node is missing")
	ErrTooOften = errors.New("course: too many restarts: transaction IDs would repeat")
)

// note is an entry of the data directory's top-level log. It records one event: a start of the
// node, a new deployment, a new account, that this node is an acceptor, or the coordinator's name
// with Config.Apart.
type note struct {
	Life        int               `json:"life,omitempty"`
	Deployment  *deploymentRecord `json:"play,omitempty"`
	Account     string            `json:"account,omitempty"`
	Of          int               `json:"of,omitempty"` // Account's deployment, counted from 1
	Acceptor    bool              `json:"acceptor,omitempty"`
	Coordinator string            `json:"coordinator,omitempty"`
}

// deploymentRecord is the durable description of a deployment.
type deploymentRecord struct {
	Protocol     string       `json:"protocol"`
	Participants []string     `json:"participants"`
	Acceptors    []string     `json:"acceptors"`
	accounts     bank.Account // how many have names
}

// account identifies an account by its deployment, as an index of names.deployments, and its
// number.
type account struct {
	deployment int
	number     bank.Account
}

// key is different for different deployments.
func (rec *deploymentRecord) key() string {
	return fmt.Sprintf("%s %q %q", rec.Protocol, rec.Participants, rec.Acceptors)
}

// names is the state in the top-level log: what the numbers in the other logs mean, and which logs
// exist. It must be durable. If a restarted node renumbered accounts, and saw bob before alice, bob
// would get alice's money.
type names struct {
	log         process.Log
	life        int // from 1
	deployments []*deploymentRecord
	accounts    map[string]account
	acceptor    bool
	coordinator string
	isNew       bool // a note is not durable yet
}

// openNames reads the log, and begins a new incarnation.
func openNames(open func(each func(entry []byte) error) (process.Log, error)) (*names, error) {
	n := &names{accounts: map[string]account{}}
	var err error
	n.log, err = open(func(entry []byte) error {
		var e note
		known := json.NewDecoder(bytes.NewReader(entry))
		known.DisallowUnknownFields()
		switch {
		case json.Unmarshal(entry, &e) != nil, e.Account != "" && (e.Of < 1 || e.Of > len(n.deployments)):
			return fmt.Errorf("%w: %.80q", driver.ErrEntry, entry)
		case known.Decode(&note{}) != nil: // ignoring an unknown field would change the meaning
			return fmt.Errorf("%w: %.80q", driver.ErrNewer, entry)
		}
		n.take(&e)
		return nil
	})
	if err != nil {
		return nil, err
	}
	if err = n.write(&note{Life: n.life + 1}); err == nil && n.life > 65535/maxProcesses<<16 {
		err = ErrTooOften
	}
	if err != nil {
		return nil, errors.Join(err, n.log.Close())
	}
	return n, nil
}

func (n *names) take(e *note) {
	switch {
	case e.Life > 0:
		n.life = e.Life
	case e.Deployment != nil:
		n.deployments = append(n.deployments, e.Deployment)
	case e.Account != "":
		rec := n.deployments[e.Of-1]
		rec.accounts++
		n.accounts[e.Account] = account{e.Of - 1, rec.accounts}
	case e.Acceptor:
		n.acceptor = true
	default:
		n.coordinator = e.Coordinator
	}
}

// write adds a note, and returns when all notes are durable. New names are rare, so the node can
// wait for the disk.
func (n *names) write(e *note) error {
	if err := n.add(e); err != nil {
		return err
	}
	return n.sync()
}

func (n *names) add(e *note) error {
	text, err := json.Marshal(e)
	if err == nil {
		n.take(e)
		n.log.Append(text)
		n.isNew = true
	}
	return err
}

// sync returns when every note is durable.
func (n *names) sync() error {
	if !n.isNew {
		return nil
	}
	n.isNew = false
	_, err := n.log.Sync()
	return err
}

// noAccount is an account number that is never assigned to a name. Transactions without operations
// read it.
const noAccount = bank.MaxAccounts

// account returns the number of an account in a deployment. A new name gets a new number, which is
// durable after sync. An account belongs to one deployment, or its money could be spent in each.
func (n *names) account(deployment int, name string) (bank.Account, error) {
	a, ok := n.accounts[name]
	switch rec := n.deployments[a.deployment]; {
	case ok && a.deployment == deployment:
		return a.number, nil
	case ok:
		return 0, wire.Errorf(wire.NotSupported, "account %.40q is held by %q with %s and "+
			"the acceptors %q", name, rec.Participants, rec.Protocol, rec.Acceptors)
	case n.deployments[deployment].accounts == noAccount-1:
		return 0, wire.Errorf(wire.NotSupported, "more than %d accounts", noAccount-1)
	}
	err := n.add(&note{Account: name, Of: deployment + 1})
	return n.accounts[name].number, err
}

// of returns the name of an account of a deployment.
func (n *names) of(deployment int, a bank.Account) string {
	for name, found := range n.accounts {
		if found == (account{deployment, a}) {
			return name
		}
	}
	return "a key"
}

// first returns a deployment's first transaction ID in this incarnation. It is unique across
// deployments and incarnations.
func (n *names) first(deployment int) core.TxID {
	life := n.life - 1
	origin := deployment + 1 + maxProcesses*(life>>16)
	return core.TxID{Origin: uint16(origin), Epoch: uint16(life), Seq: 1}
}
