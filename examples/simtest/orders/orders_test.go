package orders

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"paxoscommit/simtest"
)

const books = 1000

// oneByOne is the model: each order takes exactly one book.
var oneByOne = porcupine.Model{
	Init: func() any { return books },
	Step: func(left, _, answer any) (bool, any) {
		n := left.(int) - 1
		// nil means no response. A read must not accept nil, or a store that loses data passes.
		return answer == nil || answer == n, n
	},
}

func TestOrders(t *testing.T) {
	simtest.Check(t, simtest.Options{Model: oneByOne}, system(false))
}

// A mutation test: without idempotency keys, TestOrders would fail.
func TestCarelessShop(t *testing.T) {
	err := simtest.Find(t, simtest.Options{Model: oneByOne}, system(true))
	if err == nil || !strings.Contains(err.Error(), "this operation cannot be linearized") {
		t.Fatal("no book was sold twice: ", err)
	}
	t.Log(err)
}

func system(careless bool) func(w *simtest.World) {
	return func(w *simtest.World) {
		w.Process("stock", func(_ context.Context, h *simtest.Host) error {
			stock, err := Open(h.Log("sales"), books)
			if err != nil {
				return err
			}
			return serve(h, stock)
		})
		w.Process("shop", func(_ context.Context, h *simtest.Host) error {
			return serve(h, &Shop{Stock: "http://stock", Client: client(h), Careless: careless})
		})
		for _, name := range []string{"alice", "bob"} {
			w.Client(name, func(_ context.Context, c *simtest.Client) {
				web := client(c.Host)
				for c.Next() {
					c.Do("order", func() (any, error) { return Post(web, "http://shop") })
				}
			})
		}
	}
}

func serve(h *simtest.Host, handler http.Handler) error {
	l, err := h.Listen("tcp", ":80")
	if err != nil {
		return err
	}
	return http.Serve(l, handler)
}

func client(h *simtest.Host) *http.Client {
	return &http.Client{
		Transport: &http.Transport{DialContext: h.DialContext}, Timeout: time.Second,
	}
}
