package pebblefs

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"paxoscommit/checker/history"
	"paxoscommit/simtest"
)

// TestSyncedWritesSurvive crashes Pebble in its writes, flushes, compactions and recovery.
func TestSyncedWritesSurvive(t *testing.T) {
	o := simtest.Options{Model: history.ModelRegister, Faults: []string{"crash"}, Runs: 10}
	simtest.Check(t, o, store(pebble.Sync))
}

// TestUnsyncedWritesAreLost stops at the first failure. Most runs have one.
func TestUnsyncedWritesAreLost(t *testing.T) {
	o := simtest.Options{Model: history.ModelRegister, Faults: []string{"crash"}, Length: time.Second}
	err := simtest.Find(t, o, store(pebble.NoSync))
	if err == nil || !strings.Contains(err.Error(), "Illegal") {
		t.Fatal("no acknowledged write was lost: ", err)
	}
	t.Log(err)
}

// padding fills the small memtable, so that a run has flushes and compactions.
var padding = strings.Repeat(" ", 4000)

func store(durability *pebble.WriteOptions) func(w *simtest.World) {
	return func(w *simtest.World) {
		w.Process("store", func(ctx context.Context, h *simtest.Host) error {
			db, err := pebble.Open("data", &pebble.Options{FS: New(h), MemTableSize: 64 << 10})
			if err != nil {
				return err
			}
			defer db.Close()
			l, err := h.Listen("tcp", ":80")
			if err != nil {
				return err
			}
			context.AfterFunc(ctx, func() { l.Close() })
			return http.Serve(l, handler(db, durability))
		})
		w.Client("alice", work)
	}
}

func handler(db *pebble.DB, durability *pebble.WriteOptions) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		key := []byte(r.URL.Path)
		if r.Method == http.MethodPost {
			if err := db.Set(key, []byte(r.URL.RawQuery+padding), durability); err != nil {
				http.Error(w, err.Error(), http.StatusInternalServerError)
			}
			return
		}
		value, closer, err := db.Get(key)
		switch {
		case errors.Is(err, pebble.ErrNotFound):
		case err != nil:
			http.Error(w, err.Error(), http.StatusInternalServerError)
		default:
			defer closer.Close()
			io.WriteString(w, strings.TrimSpace(string(value)))
		}
	}
}

func work(_ context.Context, c *simtest.Client) {
	web := &http.Client{Transport: &http.Transport{DialContext: c.DialContext}, Timeout: time.Second}
	for c.Next() {
		key, value := fmt.Sprint("k", c.Rand().IntN(3)), fmt.Sprint("v", c.Rand().Uint32())
		c.Do(simtest.Op{F: "read", Key: key}, func() (any, error) {
			return body(web.Get("http://store/" + key))
		})
		c.Do(simtest.Op{F: "write", Key: key, Value: value}, func() (any, error) {
			return body(web.Post("http://store/"+key+"?"+value, "", nil))
		})
	}
}

// body returns the text of a response, or nil if it is empty.
func body(r *http.Response, err error) (any, error) {
	if err != nil {
		return nil, err
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	switch {
	case r.StatusCode != http.StatusOK:
		return nil, fmt.Errorf("%s: %s", r.Status, text)
	case len(text) == 0:
		return nil, err
	}
	return string(text), err
}
