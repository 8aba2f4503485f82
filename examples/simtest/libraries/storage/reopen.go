package storage

import "errors"

// Reopening closes and opens a store before every tenth write. No simulated crash falls in a
// shutdown, so only this tests the writes of Close.
func Reopening(open func(dir string) (Store, error)) func(dir string) (Store, error) {
	return func(dir string) (Store, error) {
		s, err := open(dir)
		return &reopening{store: s, open: func() (Store, error) { return open(dir) }}, err
	}
}

type reopening struct {
	store  Store
	open   func() (Store, error)
	writes int
	err    error // why the store is closed, or nil
}

func (r *reopening) Put(key string, value []byte) error {
	r.writes++
	if r.writes%10 == 0 && r.err == nil {
		if r.err = r.store.Close(); r.err == nil {
			r.store, r.err = r.open()
		}
	}
	if r.err != nil {
		return r.err
	}
	return r.store.Put(key, value)
}

func (r *reopening) Get(key string) ([]byte, error) {
	if r.err != nil {
		return nil, r.err
	}
	return r.store.Get(key)
}

func (r *reopening) Close() error {
	if r.err != nil {
		return r.err
	}
	r.err = errors.New("the store is closed")
	return r.store.Close()
}
