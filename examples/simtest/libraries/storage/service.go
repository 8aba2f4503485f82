// Package storage tests how a storage library survives crashes: behind an HTTP service in a
// simulation, and in a real process that is killed.
package storage

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"

	"paxoscommit/simtest"
)

// A Store is an open library. Get returns nil for a key that was never written.
type Store interface {
	Put(key string, value []byte) error
	Get(key string) ([]byte, error)
	Close() error
}

// Service returns a server that keeps three registers in a store, and two clients. The store must
// open after each crash.
func Service(open func(dir string) (Store, error)) func(*simtest.World) {
	return func(w *simtest.World) {
		w.Process("server", func(_ context.Context, h *simtest.Host) error {
			s, err := open(h.Dir())
			if err != nil { // this is faster to minimize than a crash loop
				w.Errorf("cannot open the store: %s", strings.ReplaceAll(err.Error(), h.Dir(), ""))
				return err
			}
			defer s.Close()
			l, err := h.Listen("tcp", ":80")
			if err != nil {
				return err
			}
			return http.Serve(l, handler(s))
		})
		w.Client("alice", client)
		w.Client("bob", client)
	}
}

func handler(s Store) http.HandlerFunc {
	var mu sync.Mutex
	return func(w http.ResponseWriter, r *http.Request) {
		value, err := io.ReadAll(r.Body)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		mu.Lock()
		defer mu.Unlock()
		key := r.URL.Path[1:]
		if r.Method == http.MethodPost {
			err = s.Put(key, value)
		} else {
			value, err = s.Get(key)
		}
		switch {
		case err != nil:
			http.Error(w, err.Error(), http.StatusInternalServerError)
		case value == nil:
			w.WriteHeader(http.StatusNoContent)
		default:
			_, _ = w.Write(value) // the client notices a broken connection
		}
	}
}

func client(_ context.Context, c *simtest.Client) {
	web := &http.Client{Transport: &http.Transport{DialContext: c.DialContext}}
	for c.Next() {
		key := string(rune('x' + c.Rand().IntN(3)))
		if c.Rand().IntN(2) == 0 {
			c.Do(simtest.Op{F: "read", Key: key}, func() (any, error) {
				return result(web.Get("http://server/" + key))
			})
			continue
		}
		value := strconv.Itoa(c.Rand().IntN(1e6))
		c.Do(simtest.Op{F: "write", Key: key, Value: value}, func() (any, error) {
			_, err := result(web.Post("http://server/"+key, "", strings.NewReader(value)))
			return nil, err
		})
	}
}

// result returns the value in a response, or nil for a missing key.
func result(r *http.Response, err error) (any, error) {
	if err != nil {
		return nil, err
	}
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	switch {
	case err != nil:
		return nil, err
	case r.StatusCode == http.StatusNoContent:
		return nil, nil
	case r.StatusCode != http.StatusOK:
		return nil, errors.New(strings.TrimSpace(string(body)))
	default:
		return string(body), nil
	}
}
