package simtime

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
)

// DataLoss describes the unsynced changes of the file system that the crash before this incarnation
// discarded or tore, one line each.
func (h *Host) DataLoss() []string { return h.fs.lost }

// describeLoss compares the unsynced changes of a file with the prefix of them that survives.
func (n *inode) describeLoss(name string, kept []fileChange) (lines []string) {
	if last := len(kept) - 1; last >= 0 && len(kept[last].data) < len(n.unsynced[last].data) {
		lines = append(lines, fmt.Sprintf("tore %s: kept %d of the %d bytes written at offset %d", name,
			len(kept[last].data), len(n.unsynced[last].data), kept[last].offset))
	}
	const shown = 3
	lost := n.unsynced[len(kept):]
	if len(lost) == 0 {
		return lines
	}
	var changes []string
	for _, c := range lost[:min(len(lost), shown)] {
		changes = append(changes, c.String())
	}
	if len(lost) > shown {
		changes = append(changes, fmt.Sprintf("and %d more", len(lost)-shown))
	}
	return append(lines, fmt.Sprintf("discarded from %s: %s", name, strings.Join(changes, ", ")))
}

func (c fileChange) String() string {
	if len(c.data) == 0 {
		return fmt.Sprintf("truncation at offset %d", c.offset)
	}
	return fmt.Sprintf("%d-byte write at offset %d", len(c.data), c.offset)
}

// describeLoss describes directory changes that did not survive.
func (s *fileSystem) describeLoss(lost []dirChange) (lines []string) {
	dirs := map[*inode]string{} // A directory that was removed has no path.
	var walk func(dir *inode)
	walk = func(dir *inode) {
		for _, name := range slices.Sorted(maps.Keys(dir.entries)) {
			dirs[dir.entries[name]] = path.Join(dirs[dir], name)
			walk(dir.entries[name])
		}
	}
	walk(s.root)
	for _, c := range lost {
		from, to := path.Join(dirs[c.from.dir], c.from.name), path.Join(dirs[c.to.dir], c.to.name)
		switch {
		case c.from.dir == nil:
			lines = append(lines, "discarded the creation of "+to)
		case c.to.dir == nil:
			lines = append(lines, "discarded the removal of "+from)
		default:
			lines = append(lines, "discarded the rename of "+from+" to "+to)
		}
	}
	return lines
}
