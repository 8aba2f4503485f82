//go:build unix

package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"paxoscommit/internal/testdb"
	"paxoscommit/txn"
	"paxoscommit/txn/txntest"

	"github.com/stretchr/testify/require"
)

func TestOrderIsAppliedAtMostOnce(t *testing.T) {
	ctx, postgres := t.Context(), txntest.PostgreSQL(t, testdb.PostgreSQL.Recommended()...)
	ordersDB, err := createDatabase(ctx, postgres, "orders", ordersSchema)
	require.NoError(t, err)
	defer ordersDB.Close()
	const books = "insert into stock values ('book', 5)"
	stockDB, err := createDatabase(ctx, postgres, "stock", stockSchema+books)
	require.NoError(t, err)
	defer stockDB.Close()
	stock := newStockService(stockDB, "right")
	web := httptest.NewServer(stock)
	defer web.Close()
	storeID, err := stock.StoreID(ctx, "orders")
	require.NoError(t, err)
	open := func(password string) (*orderService, error) {
		address := fmt.Sprintf("http://orders:%s@%s", password, web.Listener.Addr())
		return openOrderService(ctx, ordersDB, ordersConfig{StockURL: address, StockStoreID: storeID})
	}
	execute := func(sql string) {
		_, err := ordersDB.Exec(ctx, sql)
		require.NoError(t, err)
	}
	_, err = open("wrong")
	require.ErrorContains(t, err, "unknown caller")
	orders, err := open("right")
	require.NoError(t, err)
	defer orders.client.Close(ctx)

	require.ErrorIs(t, orders.place(ctx, "A", "book", -1), errInvalidCount)
	execute(`create table item (name text primary key);
		alter table orders add foreign key (item) references item initially deferred`)
	require.ErrorIs(t, orders.place(ctx, "A", "book", 2), txn.ErrAborted, "it fails after the try")
	execute("insert into item values ('book')")
	require.NoError(t, orders.place(ctx, "A", "book", 2), "the cancel has released the ID")
	require.ErrorIs(t, orders.place(ctx, "A", "book", 2), errDuplicate)
	execute("delete from orders") // as a lossy failover does
	require.ErrorIs(t, orders.place(ctx, "A", "book", 2), errDuplicate)

	var counts []int
	row := stockDB.QueryRow(ctx, "select array[free, reserved, sold] from stock")
	require.NoError(t, row.Scan(&counts))
	require.Equal(t, []int{3, 0, 2}, counts)
}

func TestUncertainResultIsNeitherSuccessNorRefusal(t *testing.T) {
	for err, want := range map[error]int{
		&txn.UnknownError{Err: errSoldOut}: http.StatusInternalServerError,
		&txn.LostError{}:                   http.StatusInternalServerError,
		errDuplicate:                       http.StatusConflict,
	} {
		status, _ := describe(err)
		require.Equal(t, want, status, err)
	}
}

// The error of one copy of an order says nothing about an earlier copy.
func TestFailedResubmissionDoesNotDenyOrder(t *testing.T) {
	status, text := describe(txn.ErrAborted)
	require.Equal(t, http.StatusServiceUnavailable, status)
	require.Equal(t, "no result: resubmit with the same ID", text)
}
