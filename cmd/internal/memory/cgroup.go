package memory

import (
	"io/fs"
	"path"
	"slices"
	"strings"
)

// A hierarchy describes the files of one version of control groups.
type hierarchy struct {
	controller string   // its name in /proc/self/cgroup, and its directory; empty for version 2
	limit      string   // the file with the limit
	used       []string // the lines of memory.stat that the kernel cannot drop, unlike page cache
	swapLimit  string   // the file that limits swap
	swapUsed   field
}

// A field is the number that follows a label in a file of a group.
type field struct{ file, label string }

func hierarchies() []hierarchy {
	return []hierarchy{{
		controller: "memory", limit: "memory.limit_in_bytes",
		used:      []string{"total_rss ", "total_shmem "},
		swapLimit: "memory.memsw.limit_in_bytes", swapUsed: field{"memory.stat", "total_swap "},
	}, {
		limit: "memory.max", used: []string{"anon ", "shmem "},
		swapLimit: "memory.swap.max", swapUsed: field{file: "memory.swap.current"},
	}}
}

// free returns the least free memory of the process's group and its ancestors. Memory in use counts
// as free as far as it fits into swap, of which the machine has the given bytes left.
func (h hierarchy) free(root fs.FS, swap int64) int64 {
	groups := h.groups(root)
	for _, dir := range groups {
		swap = min(swap, h.freeSwap(root, dir))
	}
	least := int64(unlimited)
	for _, dir := range groups {
		limit, ok := numberAfter(root, path.Join(dir, h.limit), "")
		if !ok {
			continue
		}
		stat := path.Join(dir, "memory.stat")
		// Version 1 also tells the limit of the ancestors that a container cannot see.
		if inherited, ok := numberAfter(root, stat, "hierarchical_memory_limit "); ok {
			limit = min(limit, inherited)
		}
		var used int64
		for _, label := range h.used {
			n, _ := numberAfter(root, stat, label)
			used += n
		}
		least = min(least, limit-max(used-swap, 0))
	}
	return max(least, 0)
}

// freeSwap returns how many more bytes a group may move to swap.
func (h hierarchy) freeSwap(root fs.FS, dir string) int64 {
	limit, ok := numberAfter(root, path.Join(dir, h.swapLimit), "")
	if !ok {
		return unlimited
	}
	if h.controller != "" { // version 1 limits the sum of memory and swap
		memory, _ := numberAfter(root, path.Join(dir, h.limit), "")
		if memory >= noLimit {
			return unlimited
		}
		limit -= memory
	}
	used, _ := numberAfter(root, path.Join(dir, h.swapUsed.file), h.swapUsed.label)
	return max(limit-used, 0)
}

// noLimit is below the number with which version 1 says that a group has no limit.
const noLimit = 1 << 62

// groups returns the directories of the process's group and its ancestors. In a container only the
// last may exist, because the container's own group is mounted there.
func (h hierarchy) groups(root fs.FS) (dirs []string) {
	text, _ := fs.ReadFile(root, "proc/self/cgroup")
	group := "/"
	for line := range strings.SplitSeq(string(text), "\n") {
		parts := strings.SplitN(line, ":", 3) // number, controllers, group
		if len(parts) == 3 && slices.Contains(strings.Split(parts[1], ","), h.controller) {
			group = path.Clean("/" + parts[2])
		}
	}
	for ; ; group = path.Dir(group) {
		dirs = append(dirs, path.Join("sys/fs/cgroup", h.controller, group))
		if group == "/" {
			return dirs
		}
	}
}
