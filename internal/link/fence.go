package link

import (
	"fmt"
	"slices"
	"sync"
)

// Fence rejects the responses of replaced servers, for a caller that has no record of the current
// store IDs: a client, or a replacement before it is admitted. It learns from the responses
// themselves which store IDs were replaced (M14). The zero value is ready for concurrent use.
type Fence struct {
	mu       sync.Mutex
	replaced []string
}

// Check returns an ErrRefused if an earlier response has reported the sender of h as replaced.
// Otherwise it learns the store IDs that h reports. A later response can expose the sender, so
// check again whatever is still in use.
func (f *Fence) Check(h *Hello) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if slices.Contains(f.replaced, h.StoreID) {
		return fmt.Errorf("%w: this server %d has been replaced: stop it, and update the server list",
			ErrRefused, h.Server)
	}
	for _, id := range h.ReplacedStores {
		if !slices.Contains(f.replaced, id) {
			f.replaced = append(f.replaced, id)
		}
	}
	return nil
}

// Replaced returns the store IDs that responses have reported as replaced.
func (f *Fence) Replaced() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.replaced)
}
