package simtest

import (
	"io"
	"log"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Nothing stops the ticker, so it overwrites the file of the next incarnation with an old number.
func TestWriteOfCrashedProcessIsNamed(t *testing.T) {
	skipWithoutOSCrashPoints(t)
	const steps = "crash server at 1s for 100ms; crash server at 5.2s for 100ms; " +
		"alice #1; alice #15; alice #40"
	err := replayed(t, Options{Model: counter}, steps, system(func(h *Host) error {
		var n atomic.Int64
		file := filepath.Join(h.Dir(), "n")
		text, _ := os.ReadFile(file)
		n.Store(int64(len(text)))
		go func() {
			for range time.Tick(5 * time.Second) {
				replace(file, make([]byte, n.Load()))
			}
		}()
		return serve(h, func(string) (int, error) {
			next := int(n.Add(1))
			return next, replace(file, make([]byte, next))
		})
	}, "next"))
	require.Regexp(t, `(?s)Illegal.*server's crashed incarnation \d\sstill changed "n"`, err)
	require.ErrorAs(t, err, new(*failure))
}

// The process crashes at 1 s and restarts at 2 s. The test calls the overlay's hook itself.
func TestOnlyChangeOfNextIncarnationsFileIsNamed(t *testing.T) {
	for name, c := range map[string]struct {
		op      string
		at      time.Duration
		isNamed bool
	}{
		"stale":              {"remove", 3 * time.Second, true},
		"before the restart": {"remove", 1500 * time.Millisecond, false},
		"open file":          {"write", 3 * time.Second, false},
		"after the failure":  {"remove", 5 * time.Second, false},
	} {
		t.Run(name, func(t *testing.T) {
			err := replayed(t, Options{}, "crash a at 1s for 1s", oneProcess(func(h *Host) {
				if h.Life == 1 {
					file := filepath.Join(h.Dir(), "é\xff\n")
					time.AfterFunc(c.at, func() { h.sim.BeforeOSCall(c.op, file) })
					time.AfterFunc(4*time.Second, func() { h.w.Errorf("a number is lost") })
				}
			}))
			require.ErrorContains(t, err, "a number is lost")
			if c.isNamed {
				require.ErrorContains(t, err, "at 3s, after the restart, a goroutine of a's crashed")
				require.ErrorContains(t, err, "\n"+`still changed "é\xff\n".`)
			} else {
				require.NotContains(t, err.Error(), "may not be a bug")
			}
		})
	}
}

// The bug needs a late restart. A rerun that ends the crashed writers restarts on time, and passes.
func TestHeartbeatOfCrashedProcessExcusesNoFailure(t *testing.T) {
	skipWithoutOSCrashPoints(t)
	const steps = "crash server at 1s for 1s; every request"
	err := replayed(t, Options{}, steps, system(func(h *Host) error {
		defer time.Sleep(6 * time.Second)
		if h.w.sim.Since() > 5*time.Second {
			time.AfterFunc(time.Second, func() { h.w.Errorf("the lease has expired") })
		}
		alive := filepath.Join(h.Dir(), "alive")
		go func() {
			for range time.Tick(300 * time.Millisecond) {
				overwrite(alive, nil)
			}
		}()
		return correct(h)
	}, "next"))
	require.Regexp(t, `(?s)the lease has expired.*still changed "alive"`, err)
	require.ErrorAs(t, err, new(*failure))
}

func TestFatalThatWritesToFileIsExplained(t *testing.T) {
	logsTo := func(also io.Writer, main func(*Host) error) func(*World) {
		return system(func(h *Host) error {
			file, err := os.Create(filepath.Join(h.Dir(), "log"))
			if err == nil {
				log.New(io.MultiWriter(file, also), "", 0).Fatal(main(h))
			}
			return err
		}, "next")
	}
	corrupt := func(*Host) error { return io.ErrUnexpectedEOF }
	t.Run("at shutdown", func(t *testing.T) {
		err := replayed(t, Options{}, "alice #1", logsTo(io.Discard, correct))
		require.ErrorContains(t, err, "exit status 1\n"+fatalAtShutdown)
		require.NotContains(t, err.Error(), realFiles)
		require.ErrorAs(t, err, new(*failure))
	})
	t.Run("remedy at shutdown", func(t *testing.T) {
		require.NoError(t, replayed(t, Options{}, "alice #1", logsTo(os.Stderr, correct)))
	})
	t.Run("earlier", func(t *testing.T) {
		err := replayed(t, Options{}, "alice #1", logsTo(io.Discard, corrupt))
		require.ErrorContains(t, err, "exit status 1\n"+silentFatal)
	})
	t.Run("earlier remedy", func(t *testing.T) {
		err := replayed(t, Options{}, "alice #1", logsTo(os.Stderr, corrupt))
		require.ErrorContains(t, err, "exit status 1\nunexpected EOF\n\n"+realFiles)
	})
}
