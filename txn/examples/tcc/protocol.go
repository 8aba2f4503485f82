package tcc

import (
	"bytes"
	"encoding/json"
	"time"
)

type method string

const (
	try            method = "try"
	confirm        method = "confirm"
	cancel         method = "cancel"
	tryAndConfirm  method = "try-and-confirm" // a one-phase commit
	listTried      method = "list-tried"
	addMetadata    method = "add-metadata"
	listMetadata   method = "list-metadata"
	deleteMetadata method = "delete-metadata"
)

// state is the state of a branch in the participant.
type state string

const (
	unseen    state = "unseen" // only during the first request for a branch
	tried     state = "tried"
	refused   state = "refused"
	confirmed state = "confirmed"
	canceled  state = "canceled"

	// These two need an operator, and are never purged.
	lost  state = "lost"  // the caller has committed, but there was no reservation to confirm
	split state = "split" // the caller has aborted, but the branch was already confirmed
)

type request struct {
	ID      string            `json:"id"` // random
	StoreID string            `json:"store_id"`
	Sent    time.Time         `json:"sent"`
	Method  method            `json:"method"`
	Key     string            `json:"key,omitempty"` // of a branch, or of metadata
	Value   string            `json:"value,omitempty"`
	Ops     []json.RawMessage `json:"ops,omitempty"`

	caller string // from Service.Caller, never from the body
}

type response struct {
	RequestID string            `json:"request_id"`
	State     state             `json:"state,omitempty"`
	Refusal   Refusal           `json:"refusal,omitempty"`
	XIDs      []string          `json:"xids,omitempty"`
	Metadata  map[string]string `json:"metadata,omitempty"`
}

// Refusal is the error with which Try votes to abort, such as "sold out". The caller's error
// matches it, with errors.Is and errors.As.
type Refusal string

func (r Refusal) Error() string { return string(r) }

// decodeStrictly rejects unknown fields. Otherwise, during a rolling deployment, an older replica
// would apply only the part of an operation that it understands.
func decodeStrictly(data []byte, into any) error {
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.DisallowUnknownFields()
	return decoder.Decode(into)
}
