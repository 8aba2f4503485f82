// Package orders is an ordinary HTTP service: a shop that takes orders, and its stock service. It
// is unaware of the simulation.
package orders

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"
)

// Shop takes an order for a book, and responds with the number of books left.
type Shop struct {
	Stock  string // its URL
	Client *http.Client
	// Careless omits the idempotency key. If the stock service's response is lost, the retry takes
	// another book.
	Careless bool
}

func (s *Shop) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	id := rand.Text()
	if s.Careless {
		id = ""
	}
	for range 5 {
		left, err := Post(s.Client, s.Stock+"?order="+id)
		if err == nil {
			fmt.Fprint(w, left)
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
	http.Error(w, "the stock service is unavailable", http.StatusBadGateway)
}

// Post sends a request without a body, and returns the number in the response.
func Post(c *http.Client, url string) (n int, err error) {
	r, err := c.Post(url, "", nil)
	if err != nil {
		return 0, err
	}
	defer r.Body.Close()
	if r.StatusCode != http.StatusOK {
		return 0, errors.New(r.Status)
	}
	_, err = fmt.Fscan(r.Body, &n)
	return n, err
}

// Stock counts books.
type Stock struct {
	mu   sync.Mutex
	log  Log
	left int
	sold map[string]int // the response to each order, by its ID
}

// Log is the storage of a stock. An *os.File implements it.
type Log interface {
	io.ReadWriter
	Sync() error
}

type sale struct {
	Order string
	Left  int
}

// Open recovers a stock from its log. books is the initial count.
func Open(log Log, books int) (*Stock, error) {
	s := &Stock{log: log, left: books, sold: map[string]int{}}
	for all := json.NewDecoder(log); ; {
		var x sale
		err := all.Decode(&x)
		if errors.Is(err, io.EOF) {
			return s, nil
		}
		if err != nil {
			return nil, err
		}
		s.left, s.sold[x.Order] = x.Left, x.Left
	}
}

func (s *Stock) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	order := r.URL.Query().Get("order")
	left, again := s.sold[order]
	if !again || order == "" {
		left = s.left - 1
		if err := json.NewEncoder(s.log).Encode(sale{order, left}); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		s.left, s.sold[order] = left, left
	}
	if err := s.log.Sync(); err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	fmt.Fprint(w, left)
}
