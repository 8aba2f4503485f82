package simcmd

import (
	"sync/atomic"

	"paxoscommit/fuzz"
	"paxoscommit/internal/cli"
)

// guarded calls run, and returns an Unknown verdict if a state machine hangs. It sets *alive to a
// counter that run must keep incrementing.
func guarded(alive **atomic.Uint64, run func() error) error {
	*alive = &atomic.Uint64{}
	var err error
	if hangs := fuzz.Guard(*alive, func() { err = run() }); hangs != nil {
		return cli.Exit(cli.ExitUnknown, hangs)
	}
	return err
}

// guard is like guarded, for a function that returns a value.
func guard[T any](alive **atomic.Uint64, run func() (T, error)) (value T, err error) {
	err = guarded(alive, func() error {
		value, err = run()
		return err
	})
	return value, err
}
