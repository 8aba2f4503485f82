package page

import "math"

// rowHeight returns the height, in pixels, at which a list of the given width shows the bodies of
// messages whole. A user's protocol keeps its ballots and values there. Only the details of a step
// show a body that needs more than five lines.
func (r *run) rowHeight(list int) int {
	const letter, margins, line, gap, maxLines = 7.3, 32, 13, 6, 5
	const slack = 1.2                 // lines break between words
	if list >= r.list || list < 170 { // nothing wraps, or the page hides the list
		return r.size.Row
	}
	lines := 1
	for i := range r.picture.Rows {
		if a := &r.picture.Rows[i].Action; a.Msg.Body != "" {
			needs := float64(len(r.name(a))) * letter * slack / float64(list-margins)
			lines = max(lines, min(int(math.Ceil(needs)), maxLines))
		}
	}
	return max(r.size.Row, lines*line+gap)
}
