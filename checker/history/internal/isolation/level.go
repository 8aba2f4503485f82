package isolation

import (
	"fmt"
	"strings"
)

// ParseLevel returns the level with the given name, in which hyphens may replace spaces. As in
// PostgreSQL, "repeatable read" means snapshot isolation.
func ParseLevel(name string) (Level, error) {
	if strings.ReplaceAll(name, "-", " ") == "repeatable read" {
		return SnapshotIsolation, nil
	}
	var names []string
	for l := ReadCommitted; l <= StrictSerializable; l++ {
		hyphened := strings.ReplaceAll(l.String(), " ", "-")
		if name == l.String() || name == hyphened {
			return l, nil
		}
		names = append(names, hyphened)
	}
	return 0, fmt.Errorf("unknown level %q: want %s", name, strings.Join(names, ", "))
}
