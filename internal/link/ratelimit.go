package link

import (
	"context"
	"log/slog"
	"regexp"
	"sync"
	"time"
)

// repeats limits repeated messages: each is logged once, and then once a minute with a count.
type repeats struct {
	mu   sync.Mutex // held for no longer than a look into the map
	last map[string]*said
}

type said struct {
	at    time.Time
	times int // since then
}

// varies is what differs each time in the text of one trouble: a time, or the port of a connection.
var varies = regexp.MustCompile(`\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d\S*|:\d+`)

// news counts a message. It returns how often the message has come since it was last logged, or 0
// if it is too early to log it again.
func (r *repeats) news(text string) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	text = varies.ReplaceAllLiteralString(text, "")
	s := r.last[text]
	if s == nil {
		if len(r.last) >= 1000 || r.last == nil {
			r.last = map[string]*said{}
		}
		s = &said{}
		r.last[text] = s
	}
	s.times++
	if time.Since(s.at) < time.Minute {
		return 0
	}
	times := s.times
	s.at, s.times = time.Now(), 0
	return times
}

// forget lets every message be logged again at once.
func (r *repeats) forget() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range r.last {
		s.at = time.Time{}
	}
}

// quiet is a handler that passes on only what is news.
type quiet struct {
	slog.Handler
	about   string // what With has added
	repeats *repeats
}

// Quiet returns a log in which a warning or an error that comes again and again is one line a
// minute, with the number of times. Any line at level Info, such as that a server is connected
// again, lets all of them through again at once.
func Quiet(log *slog.Logger) *slog.Logger {
	return slog.New(&quiet{log.Handler(), "", &repeats{}})
}

// Handle passes a line on if it is news.
func (q *quiet) Handle(ctx context.Context, r slog.Record) error {
	if r.Level < slog.LevelWarn {
		if r.Level == slog.LevelInfo {
			q.repeats.forget()
		}
		return q.Handler.Handle(ctx, r)
	}
	text := r.Message + q.about
	r.Attrs(func(a slog.Attr) bool {
		text += " " + a.String()
		return true
	})
	times := q.repeats.news(text)
	if times == 0 {
		return nil
	}
	if times > 1 {
		r = r.Clone()
		r.AddAttrs(slog.Int("times", times))
	}
	return q.Handler.Handle(ctx, r)
}

// WithAttrs implements slog.Handler.
func (q *quiet) WithAttrs(attrs []slog.Attr) slog.Handler {
	about := q.about
	for _, a := range attrs {
		about += " " + a.String()
	}
	return &quiet{q.Handler.WithAttrs(attrs), about, q.repeats}
}

// WithGroup implements slog.Handler.
func (q *quiet) WithGroup(name string) slog.Handler {
	return &quiet{q.Handler.WithGroup(name), q.about + " " + name, q.repeats}
}
