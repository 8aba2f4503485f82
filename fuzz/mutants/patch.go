package mutants

import (
	"fmt"
	"slices"
	"strings"
)

// filePatch is what a unified diff changes in one file.
type filePatch struct {
	path  string
	hunks []hunk
}

// hunk replaces the lines before by the lines after.
type hunk struct{ before, after []string }

// parsePatch reads a unified diff; name is for its errors. Hunks are found by their lines, so the
// line numbers in their headers do not matter.
func parsePatch(name, text string) ([]filePatch, error) {
	var files []filePatch
	for i, line := range strings.Split(strings.TrimSuffix(text, "\n"), "\n") {
		if path, ok := strings.CutPrefix(line, "--- a/"); ok {
			files = append(files, filePatch{path: path})
			continue
		}
		bad := func(want string) error {
			return fmt.Errorf("%w: %s: line %d of the diff: want %s", ErrMutant, name, i+1, want)
		}
		if len(files) == 0 {
			return nil, bad("--- a/FILE")
		}
		f := &files[len(files)-1]
		switch {
		case strings.HasPrefix(line, "+++ "):
			continue
		case strings.HasPrefix(line, "@@"):
			f.hunks = append(f.hunks, hunk{})
			continue
		case len(f.hunks) == 0:
			return nil, bad("@@")
		}
		h, sign, rest := &f.hunks[len(f.hunks)-1], line[:min(1, len(line))], line[min(1, len(line)):]
		if !strings.Contains(" -+", sign) {
			return nil, bad("a line that begins with a space, + or -")
		}
		if sign != "+" {
			h.before = append(h.before, rest)
		}
		if sign != "-" {
			h.after = append(h.after, rest)
		}
	}
	return files, nil
}

// apply returns the source with every hunk applied. A hunk's lines must occur exactly once;
// anything else is an error.
func (f *filePatch) apply(name, source string) (string, error) {
	lines := strings.Split(source, "\n")
	for i, h := range f.hunks {
		var found []int
		for at := 0; at+len(h.before) <= len(lines); at++ {
			if slices.Equal(lines[at:at+len(h.before)], h.before) {
				found = append(found, at)
			}
		}
		if len(found) != 1 || len(h.before) == 0 {
			return "", fmt.Errorf("%w: %s: hunk %d of %s no longer applies: found %d times%s", ErrMutant,
				name, i+1, f.path, len(found), h.describeMissing(lines))
		}
		lines = slices.Replace(lines, found[0], found[0]+len(h.before), h.after...)
	}
	return strings.Join(lines, "\n"), nil
}

// describeMissing continues an error with the first line of the hunk that the file lacks, if any.
func (h hunk) describeMissing(lines []string) string {
	for _, line := range h.before {
		if !slices.Contains(lines, line) {
			return fmt.Sprintf("; the file lacks the line %q", line)
		}
	}
	return ""
}
