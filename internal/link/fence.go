package link

import (
	"fmt"
	"maps"
	"slices"
	"sync"
)

// Fence rejects the responses of replaced servers, for a caller that has no record of the current
// store IDs: a client, or a replacement before it is admitted. It learns from the responses
// themselves which store IDs were replaced (M14). The zero value is ready for concurrent use.
//
// A server's report counts only until that server is itself replaced. It alone may have consented
// to a replacement that never joined, so the store ID that it reports may still be current (mutant
// link-fence-is-final).
type Fence struct {
	mu      sync.Mutex
	reports map[string][]string // Hello.ReplacedStores, by the sender's store ID
}

// Check returns an ErrRefused if an earlier response has reported the sender of h as replaced.
// Otherwise it learns the store IDs that h reports. A later response can expose the sender, so
// check again whatever is still in use.
func (f *Fence) Check(h *Hello) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, replaced := range f.reports {
		if err := h.CheckNotAmong(replaced); err != nil {
			return err
		}
	}
	if f.reports == nil {
		f.reports = map[string][]string{}
	}
	if len(h.ReplacedStores) > len(f.reports[h.StoreID]) { // h may be an old response
		f.reports[h.StoreID] = h.ReplacedStores
	}
	for _, id := range h.ReplacedStores {
		delete(f.reports, id)
	}
	return nil
}

// Replaced returns the store IDs that are reported as replaced, sorted.
func (f *Fence) Replaced() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	all := slices.Concat(slices.Collect(maps.Values(f.reports))...)
	slices.Sort(all)
	return slices.Compact(all)
}

// CheckNotAmong returns an ErrRefused if the sender of h has one of these replaced store IDs.
func (h *Hello) CheckNotAmong(replaced []string) error {
	if slices.Contains(replaced, h.StoreID) {
		return fmt.Errorf("%w: this server %d has been replaced: stop it, and update the server list",
			ErrRefused, h.Server)
	}
	return nil
}
