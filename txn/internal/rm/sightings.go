package rm

import (
	"slices"
	"strings"
	"time"
)

// Sightings records when this process first saw each prepared branch, by XID. Recovery measures age
// this way because the database's clock may jump, and MariaDB reports no prepare time. The zero
// value is ready for use. It is not safe for concurrent use.
type Sightings map[string]time.Time

// Update takes the XIDs that are prepared now. It returns those with one of the prefixes that have
// been seen for at least age.
func (s *Sightings) Update(xids []string, age time.Duration, prefixes []string) (old []string) {
	now := Sightings{}
	for _, xid := range xids {
		if now[xid] = (*s)[xid]; now[xid].IsZero() {
			now[xid] = time.Now()
		}
		if HasAnyPrefix(xid, prefixes) && time.Since(now[xid]) >= age {
			old = append(old, xid)
		}
	}
	*s = now
	return old
}

// HasAnyPrefix reports whether xid begins with one of the prefixes.
func HasAnyPrefix(xid string, prefixes []string) bool {
	return slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(xid, p) })
}
