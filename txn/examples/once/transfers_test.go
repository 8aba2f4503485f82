//go:build unix

package once_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"paxoscommit/txn"
	"paxoscommit/txn/examples/once/transfers"

	"github.com/stretchr/testify/require"
)

// The indexes of the bank's databases.
const wallets, deposits = 0, 1

// bank is a replica with the handler of package transfers. Customers 1 and 2 start with 100.
type bank struct {
	*replica
	handler transfers.Bank
}

func newBank(t *testing.T, changes ...func(*txn.Config)) *bank {
	r := newCluster(t, maria, pgxPool).open(t, changes...)
	execute(t, r.admin[wallets], transfers.WalletsSchema)
	execute(t, r.admin[wallets], "insert into wallets values (1, 100), (2, 100)")
	execute(t, r.admin[deposits], transfers.DepositsSchema)
	return &bank{r, transfers.Bank{
		Executor: r.Executor,
		Wallets:  r.Databases[wallets].(*txn.MariaSQL),
		Deposits: r.Databases[deposits].(*txn.Postgres),
	}}
}

// post requires a status, and returns the response's body.
func (b *bank) post(status int, customer int64, key, amount string) string {
	b.t.Helper()
	return b.postBody(status, customer, key, strings.NewReader("amount="+amount))
}

func (b *bank) postBody(status int, customer int64, key string, body io.Reader) string {
	b.t.Helper()
	r := httptest.NewRequest(http.MethodPost, "/transfers", body)
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	r.Header.Set("Idempotency-Key", key)
	w := httptest.NewRecorder()
	b.handler.Transfer(customer, w, r)
	require.Equal(b.t, status, w.Code, w.Body.String())
	return w.Body.String()
}

func (b *bank) requireMoved(amount int) {
	b.t.Helper()
	want := []string{fmt.Sprint(amount)}
	require.Equal(b.t, want, column(b.t, b.admin[wallets], "select 200 - sum(balance) from wallets"))
	require.Equal(b.t, want, column(b.t, b.admin[deposits], "select sum(amount) from deposits"))
}

func TestTransferAnswersEachResult(t *testing.T) {
	b := newBank(t)
	first := b.post(http.StatusOK, 1, "a", "10")
	require.Equal(t, first, b.post(http.StatusOK, 1, "a", "10"))
	require.NotEqual(t, first, b.post(http.StatusOK, 2, "a", "10"), "another customer")
	b.post(http.StatusUnprocessableEntity, 1, "a", "11")
	for range 2 {
		require.Contains(t, b.post(http.StatusPaymentRequired, 1, "b", "91"), "insufficient funds")
	}

	execute(t, b.admin[deposits], "alter table deposits rename to unavailable")
	require.Contains(t, b.post(http.StatusServiceUnavailable, 1, "c", "5"), "again")
	execute(t, b.admin[deposits], "alter table unavailable rename to deposits")
	b.post(http.StatusOK, 1, "c", "5")
	b.requireMoved(25)
}

func TestBrokenUploadAsksForRetry(t *testing.T) {
	b := newBank(t)
	first := b.post(http.StatusOK, 1, "a", "10")
	for _, received := range []string{"", "amount=1"} {
		body := io.MultiReader(strings.NewReader(received), iotest.ErrReader(io.ErrUnexpectedEOF))
		require.Contains(t, b.postBody(http.StatusServiceUnavailable, 1, "a", body), "again")
	}
	require.Equal(t, first, b.post(http.StatusOK, 1, "a", "10"))
	b.requireMoved(10)
}

func TestInvalidTransferIsClientError(t *testing.T) {
	b := newBank(t)
	for _, amount := range []string{"", "0", "-1", "1.5", "x", "1000000001", "99999999999999999999"} {
		require.Contains(t, b.post(http.StatusBadRequest, 1, "a", amount), "invalid amount")
	}
	require.Contains(t, b.post(http.StatusBadRequest, 1, "a", "%zz"), "invalid body")
	b.post(http.StatusRequestEntityTooLarge, 1, "a", strings.Repeat("1", 1<<20))
	longest := strings.Repeat("k", 255)
	for _, key := range []string{"", longest + "k"} {
		require.Contains(t, b.post(http.StatusBadRequest, 1, key, "1"), "invalid Idempotency-Key")
	}
	b.post(http.StatusPaymentRequired, 1, "a", "1000000000")
	b.post(http.StatusOK, 1, longest, "1")
	b.requireMoved(1)
}

func TestSplitTransferIsRepairedFromReceipt(t *testing.T) {
	for loser, undo := range map[int]string{
		wallets: "update wallets set balance = 100", deposits: "delete from deposits",
	} {
		b := newBank(t, func(c *txn.Config) { c.Receipts = 24 * time.Hour })
		first := b.post(http.StatusOK, 1, "paid", "37")
		b.post(http.StatusPaymentRequired, 1, "refused", "500")
		execute(t, b.admin[loser], undo)
		execute(t, b.admin[loser], "delete from requests")
		require.Contains(t, b.post(http.StatusInternalServerError, 1, "paid", "37"), "do not retry")
		b.post(http.StatusInternalServerError, 1, "refused", "500")

		survivor := 1 - loser
		for _, tx := range column(t, b.admin[survivor], "select tx from requests") {
			notes := column(t, b.admin[survivor], "select note from paxoscommit.receipt where tx = '"+tx+"'")
			require.Len(t, notes, 1)
			b.redo(loser, notes[0])
			b.copyRow(tx, survivor, loser)
		}
		require.Equal(t, first, b.post(http.StatusOK, 1, "paid", "37"))
		b.post(http.StatusPaymentRequired, 1, "refused", "500")
		b.requireMoved(37)
		require.Contains(t, first, column(t, b.admin[deposits], "select id from deposits")[0])
	}
}

// redo applies one database's half of the transfer in a note.
func (b *bank) redo(database int, note string) {
	if strings.HasPrefix(note, "refused") {
		return
	}
	var d struct {
		Deposit          string
		Customer, Amount int
	}
	require.NoError(b.t, json.Unmarshal([]byte(note), &d))
	db := b.admin[database]
	if database == wallets {
		execute(b.t, db, "update wallets set balance = balance - ? where customer = ?",
			d.Amount, d.Customer)
	} else {
		execute(b.t, db, "insert into deposits values ($1, $2, $3)", d.Deposit, d.Customer, d.Amount)
	}
}
