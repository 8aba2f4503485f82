package seata

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/opentrx/seata-golang/v2/pkg/apis"
	"github.com/opentrx/seata-golang/v2/pkg/tc/storage"
)

// tables stand for the coordinator's database. Each change is durable at once.
type tables struct {
	sync.Mutex
	global   map[string]apis.GlobalSession
	branches []apis.BranchSession
}

type driver struct {
	storage.StorageDriver // the methods that TCC does not need
	*tables
	ctx context.Context
}

func (driver) Create(p map[string]any) (storage.StorageDriver, error) {
	return p["db"].(driver), nil
}

func (driver) ReleaseLock([]*apis.RowLock) bool { return true }

func (d driver) do(f func()) error {
	if d.ctx.Err() != nil {
		select {} // a crashed coordinator must not reach its database
	}
	d.Lock()
	defer d.Unlock()
	f()
	return nil
}

func (d driver) update(xid string, f func(*apis.GlobalSession)) error {
	return d.do(func() {
		if s, ok := d.global[xid]; ok {
			f(&s)
			d.global[xid] = s
		}
	})
}

func (d driver) AddGlobalSession(s *apis.GlobalSession) error {
	return d.do(func() { d.global[s.XID] = *s })
}

func (d driver) RemoveGlobalSession(s *apis.GlobalSession) error {
	return d.do(func() { delete(d.global, s.XID) })
}

func (d driver) UpdateGlobalSessionStatus(
	s *apis.GlobalSession, to apis.GlobalSession_GlobalStatus,
) error {
	return d.update(s.XID, func(s *apis.GlobalSession) { s.Status = to })
}

func (d driver) InactiveGlobalSession(s *apis.GlobalSession) error {
	return d.update(s.XID, func(s *apis.GlobalSession) { s.Active = false })
}

func (d driver) FindGlobalSession(xid string) (found *apis.GlobalSession) {
	d.update(xid, func(s *apis.GlobalSession) { found = s })
	return found
}

func (d driver) AllSessions() (all []*apis.GlobalSession) {
	d.do(func() {
		for _, xid := range slices.Sorted(maps.Keys(d.global)) {
			all = append(all, new(d.global[xid]))
		}
	})
	return all
}

func (d driver) FindGlobalSessions(in []apis.GlobalSession_GlobalStatus) []*apis.GlobalSession {
	return slices.DeleteFunc(d.AllSessions(), func(s *apis.GlobalSession) bool {
		return !slices.Contains(in, s.Status)
	})
}

func (d driver) AddBranchSession(_ *apis.GlobalSession, b *apis.BranchSession) error {
	return d.do(func() { d.branches = append(d.branches, *b) })
}

func (d driver) RemoveBranchSession(_ *apis.GlobalSession, b *apis.BranchSession) error {
	return d.do(func() {
		d.branches = slices.DeleteFunc(d.branches, func(o apis.BranchSession) bool {
			return o.BranchID == b.BranchID
		})
	})
}

func (d driver) FindBranchSessions(xid string) []*apis.BranchSession {
	return d.FindBatchBranchSessions([]string{xid})
}

func (d driver) FindBatchBranchSessions(xids []string) (all []*apis.BranchSession) {
	d.do(func() {
		for _, b := range d.branches {
			if slices.Contains(xids, b.XID) {
				all = append(all, &b)
			}
		}
	})
	return all
}
