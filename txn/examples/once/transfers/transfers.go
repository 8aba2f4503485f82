// Package transfers is an HTTP handler that is safe to retry, because it uses package once.
package transfers

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"paxoscommit/txn"
	"paxoscommit/txn/examples/once"
)

// The tables of the bank. Each database also needs the table of package once.
const (
	WalletsSchema  = "create table wallets (customer bigint primary key, balance bigint not null)"
	DepositsSchema = "create table deposits (id text primary key, customer bigint, amount bigint)"
)

const (
	maxKeyBytes  = 255
	maxBodyBytes = 4096
	maxAmount    = 1_000_000_000
	timeout      = 30 * time.Second
)

// Bank keeps wallets in MariaDB, and deposits in PostgreSQL.
type Bank struct {
	Executor once.Executor
	Wallets  *txn.MariaSQL
	Deposits *txn.Postgres
}

// deposit is the response to a transfer.
type deposit struct {
	ID       string `json:"deposit"`
	Customer int64  `json:"customer"`
	Amount   int64  `json:"amount"`
}

// Transfer serves POST /transfers for an authenticated customer. It moves an amount from the
// customer's wallet to a new deposit.
func (b *Bank) Transfer(customer int64, w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxBodyBytes))
	if errors.As(err, new(*http.MaxBytesError)) {
		http.Error(w, err.Error(), http.StatusRequestEntityTooLarge)
		return
	}
	if err != nil {
		// A broken upload is not an invalid request: an earlier copy may have committed.
		// PostFormValue would hide this error.
		http.Error(w, "send the request again with the same key", http.StatusServiceUnavailable)
		return
	}
	key, amount, err := parseTransfer(r.Header, body)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	req := once.Request{
		Operation: "transfer",
		Caller:    strconv.FormatInt(customer, 10),
		Key:       key,
		Params:    fmt.Appendf(nil, "amount=%d", amount),
		Databases: []txn.Database{b.Wallets, b.Deposits},
	}
	ctx, cancel := context.WithTimeout(r.Context(), timeout)
	defer cancel()
	response, err := b.Executor.Do(ctx, req, func(ctx context.Context, tx *txn.Tx) ([]byte, error) {
		return b.move(ctx, tx, customer, amount)
	})

	var refusal once.Refusal
	switch {
	case err == nil:
		w.Header().Set("Content-Type", "application/json")
		_, _ = w.Write(response) // if this fails, the customer retries
	case errors.As(err, &refusal):
		http.Error(w, refusal.Error(), http.StatusPaymentRequired)
	case errors.Is(err, once.ErrKey):
		http.Error(w, "the Idempotency-Key belongs to another transfer", http.StatusUnprocessableEntity)
	case errors.Is(err, once.ErrSplit):
		// Do not ask for a retry: a customer who kept retrying until the purge would pay twice.
		slog.Error("transfer needs a repair", "customer", customer, "key", key, "err", err)
		http.Error(w, "awaiting a repair: do not retry with any key", http.StatusInternalServerError)
	default:
		// Do not report a failure: this copy, or an earlier one, may have committed.
		slog.Error("transfer has no result", "customer", customer, "key", key, "err", err)
		http.Error(w, "send the request again with the same key", http.StatusServiceUnavailable)
	}
}

// parseTransfer returns the key and the amount of a request. It must reject every value that a
// database would reject, or the customer would be told to send that value again forever.
func parseTransfer(header http.Header, body []byte) (key string, amount int64, err error) {
	key = header.Get("Idempotency-Key")
	if key == "" || len(key) > maxKeyBytes {
		return "", 0, fmt.Errorf("invalid Idempotency-Key: want 1 to %d bytes", maxKeyBytes)
	}
	form, err := url.ParseQuery(string(body))
	if err != nil {
		return "", 0, fmt.Errorf("invalid body: want a URL-encoded form: %w", err)
	}
	amount, err = strconv.ParseInt(form.Get("amount"), 10, 64)
	if err != nil || amount < 1 || amount > maxAmount {
		return "", 0, fmt.Errorf("invalid amount: want an integer from 1 to %d", maxAmount)
	}
	return key, amount, nil
}

// move debits the wallet and inserts the deposit. It returns the deposit as JSON.
func (b *Bank) move(ctx context.Context, tx *txn.Tx, customer, amount int64) ([]byte, error) {
	result, err := b.Wallets.In(tx).ExecContext(ctx,
		"update wallets set balance = balance - ? where customer = ? and balance >= ?",
		amount, customer, amount)
	if err != nil {
		return nil, err
	}
	debited, err := result.RowsAffected()
	if err != nil {
		return nil, err
	}
	if debited == 0 {
		return nil, once.Refusal("insufficient funds")
	}

	// The ID is random, because a database that has lost commits issues its serial numbers again.
	d := deposit{ID: rand.Text(), Customer: customer, Amount: amount}
	_, err = b.Deposits.In(tx).Exec(ctx,
		"insert into deposits (id, customer, amount) values ($1, $2, $3)", d.ID, d.Customer, d.Amount)
	if err != nil {
		return nil, err
	}

	response, err := json.Marshal(d)
	if err != nil {
		return nil, err
	}
	tx.SetNote(string(response)) // with Config.Receipts, an operator can redo either half from this
	return response, nil
}
