//go:build unix

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
)

// demo plays the customer, and prints what both databases hold after each event.
type demo struct {
	out               io.Writer
	ordersDB, stockDB *pgxpool.Pool
	victim            atomic.Pointer[process] // killed when it sends a confirm
}

func (d *demo) play(ctx context.Context, config ordersConfig) error {
	first, err := startOrderProcess(config)
	if err != nil {
		return err
	}
	defer first.kill()
	if err := errors.Join(d.order(ctx, first, "A", 2), d.order(ctx, first, "B", 9)); err != nil {
		return err
	}

	fmt.Fprintln(d.out, "the order service will be killed between try and confirm")
	d.victim.Store(first)
	if err := d.order(ctx, first, "C", 1); err != nil {
		return err
	}
	d.victim.Store(nil)

	second, err := startOrderProcess(config)
	if err != nil {
		return err
	}
	defer second.kill()
	for isPending := true; isPending; time.Sleep(50 * time.Millisecond) {
		row := d.stockDB.QueryRow(ctx, `select exists (select from tcc_branch where state = 'tried')`)
		if err := row.Scan(&isPending); err != nil {
			return fmt.Errorf("wait for recovery: %w", err)
		}
	}
	return d.show(ctx, "a new order service has recovered")
}

// killAtConfirm passes requests on to a service, except for the victim's confirm.
func (d *demo) killAtConfirm(service http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		victim := d.victim.Load()
		body, _ := io.ReadAll(r.Body) // the service rejects a partial one
		if victim != nil && bytes.Contains(body, []byte(`"method":"confirm"`)) {
			victim.kill()
			return
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		service.ServeHTTP(w, r)
	})
}

func (d *demo) order(ctx context.Context, orders *process, id string, count int) error {
	answer := []byte("no response")
	form := url.Values{"id": {id}, "item": {"book"}, "count": {strconv.Itoa(count)}}
	if resp, err := http.PostForm(orders.url, form); err == nil {
		defer resp.Body.Close()
		if answer, err = io.ReadAll(resp.Body); err != nil {
			return err
		}
	}
	return d.show(ctx, fmt.Sprintf("order %s for %d: %s", id, count, bytes.TrimSpace(answer)))
}

func (d *demo) show(ctx context.Context, event string) error {
	var ordered, free, reserved, sold int
	err := errors.Join(
		d.ordersDB.QueryRow(ctx, `select coalesce(sum(count), 0) from orders`).Scan(&ordered),
		d.stockDB.QueryRow(ctx, `select free, reserved, sold from stock`).Scan(&free, &reserved, &sold),
	)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(d.out, "%-35s ordered %d | free %d, reserved %d, sold %d\n",
		event, ordered, free, reserved, sold)
	return err
}
