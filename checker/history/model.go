package history

import (
	"paxoscommit/checker/history/internal/isolation"
	"paxoscommit/checker/history/internal/models"
)

// A Model is a built-in sequential specification, or a workload with its own checker. The zero
// value is no model: [Read] then infers one from the operations.
type Model uint8

// The models that are checked for linearizability, with their operations.
// docs/testing/histories.md describes each.
const (
	ModelRegister  = Model(models.ModelRegister)  // read, write, cas, append, delete
	ModelWriteOnce = Model(models.ModelWriteOnce) // propose, decide, read
	ModelBank      = Model(models.ModelBank)      // transfer, read
	ModelKV        = Model(models.ModelKV)        // txn on registers (Elle's rw-register)
	ModelAppend    = Model(models.ModelAppend)    // txn on lists (Elle's list-append)
	ModelSet       = Model(models.ModelSet)       // add, remove, contains, read
	ModelQueue     = Model(models.ModelQueue)     // enqueue, dequeue, drain
	ModelMutex     = Model(models.ModelMutex)     // acquire, release
)

// The workloads of Jepsen and Maelstrom, which do not require linearizability, with their
// operations. docs/testing/workloads.md states the property of each.
const (
	ModelEcho       = Model(models.ModelEcho)       // echo
	ModelUniqueIDs  = Model(models.ModelUniqueIDs)  // generate
	ModelBroadcast  = Model(models.ModelBroadcast)  // broadcast, read
	ModelGSet       = Model(models.ModelGSet)       // add, read
	ModelFinalSet   = Model(models.ModelFinalSet)   // add, read
	ModelGCounter   = Model(models.ModelGCounter)   // add, read
	ModelPNCounter  = Model(models.ModelPNCounter)  // add, read
	ModelCounter    = Model(models.ModelCounter)    // add, read
	ModelTotalQueue = Model(models.ModelTotalQueue) // enqueue, dequeue, drain
	ModelKafka      = Model(models.ModelKafka)      // send, poll, txn, assign, subscribe, crash
)

// String returns the name that [ParseModel] accepts, or "none".
func (m Model) String() string { return models.Model(m).String() }

// HasRule reports whether m is a workload, which is checked against a property of its own and not
// for linearizability.
func (m Model) HasRule() bool { return models.Model(m).HasRule() }

// ParseModel returns the model with the given name, or an error that lists the valid names.
func ParseModel(name string) (Model, error) {
	m, err := models.ParseModel(name)
	return Model(m), err
}

// Models returns all models.
func Models() []Model {
	return convertAll(models.Models(), func(m *models.Model) Model { return Model(*m) })
}

// ModelNames returns the names of all models, separated by commas.
func ModelNames() string { return models.ModelNames() }

// A Level is an isolation level. Each is stronger than the one before it. The zero value is no
// level.
type Level uint8

const (
	// ReadCommitted forbids dirty writes and dirty reads (Adya's PL-2).
	ReadCommitted = Level(isolation.ReadCommitted)
	// SnapshotIsolation requires that each transaction reads from one committed snapshot, and that
	// concurrent transactions do not write the same key.
	SnapshotIsolation = Level(isolation.SnapshotIsolation)
	// Serializable requires an equivalent serial order of the committed transactions.
	Serializable = Level(isolation.Serializable)
	// StrictSerializable requires a serial order that also respects real time.
	StrictSerializable = Level(isolation.StrictSerializable)
)

// String returns the name of the level, such as "snapshot isolation".
func (l Level) String() string { return isolation.Level(l).String() }

// ParseLevel returns the level with the given name, in which hyphens may replace spaces. As in
// PostgreSQL, "repeatable read" means snapshot isolation.
func ParseLevel(name string) (Level, error) {
	l, err := isolation.ParseLevel(name)
	return Level(l), err
}
