package simtime

import (
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// os.RemoveAll and Root.RemoveAll unlink one entry at a time, in the order of the file system. A
// crash point for each entry would make plans depend on that order. So a call has one crash point
// before it, and one that stands for all instants inside it (mutant simtime-removeall-is-atomic).
const (
	removeAllOp     = "remove all of" // as the overlay names both functions
	removeEntriesOp = "remove the entries of"
)

// canRemoveInPart reports whether RemoveAll removes the directory that a name denotes lexically.
// It refuses a name that ends in a dot, and ".." can follow a link, or be refused by a Root.
func canRemoveInPart(name string) bool {
	elements := strings.Split(filepath.ToSlash(name), "/")
	return filepath.Base(name) != "." && !slices.Contains(elements, "..")
}

// interruptRemoveAll removes a part of a directory from the snapshot, if the process has just
// crashed.
func (h *Host) interruptRemoveAll(name string) {
	h.w.mu.Lock()
	defer h.w.mu.Unlock()
	d := h.w.dirs[h.Name]
	if !h.dead.Load() || d.life != h.Life || d.snapshot == "" {
		return
	}
	next := h.w.fileSystems[h.Name]
	for _, entry := range removePart(d.snapshot, name, h.w.Rand(h.Name+" removal")) {
		next.lost = append(next.lost, "interrupted RemoveAll after it had removed "+entry)
	}
}

// removePart does what RemoveAll may have done to a directory of a snapshot before a kill, and
// returns the removed entries. A file system lists entries in any order, so any of them can remain,
// and one subdirectory can be incomplete. Under os.Root, no name or link leads out of the snapshot
// (mutant simtime-removal-follows-link).
func removePart(snapshot, name string, r *rand.Rand) (removed []string) {
	root, err := os.OpenRoot(snapshot)
	if err != nil {
		return nil
	}
	defer root.Close()
	if info, err := root.Lstat(name); err != nil || !info.IsDir() {
		return nil
	}
	entries, _ := fs.ReadDir(root.FS(), filepath.ToSlash(name)) // sorted, so the seed alone chooses
	for n, i := range r.Perm(len(entries)) {
		entry := filepath.Join(name, entries[i].Name())
		isInterrupted := n == 0 // the kill fell inside this entry, or right after it
		if isInterrupted && entries[i].IsDir() && r.IntN(4) > 0 {
			removed = removePart(snapshot, entry, r)
		} else if (isInterrupted || r.IntN(2) == 0) && root.RemoveAll(entry) == nil {
			removed = append(removed, entry)
		}
	}
	return removed
}
