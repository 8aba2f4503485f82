package explain

import (
	"strings"

	"paxoscommit/checker/history/internal/models"
	"paxoscommit/checker/history/internal/search"
)

// describe returns the description of an operation, and adds its interval to Times. They are
// separate because scripts read the descriptions in the JSON report.
func (r *Report) describe(h *search.History, id int) string {
	text, interval := models.Describe(h, id), models.Interval(h, id)
	switch other, known := r.Times[text]; {
	case known && other != interval: // Two operations on one line have the same description.
		r.Times[text] = ""
	case interval == "": // The operation has no times.
	case r.Times == nil:
		r.Times = map[string]string{text: interval}
	default:
		r.Times[text] = interval
	}
	return text
}

// withTimes joins indented lines, and adds the interval to each that ends in an operation.
func (r Report) withTimes(lines ...string) string {
	timed := make([]string, len(lines))
	for i, line := range lines {
		timed[i] = withInterval(line, r.Times[line[max(0, strings.Index(line, "line ")):]])
	}
	return strings.Join(timed, "\n  ")
}

func withInterval(text, interval string) string {
	if interval == "" {
		return text
	}
	return text + "  (" + interval + ")"
}
