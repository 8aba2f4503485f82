package compat

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
)

// Promises returns the lines of a list in the directory promised, without comments.
func Promises(file string) ([]string, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	return slices.DeleteFunc(lines, func(l string) bool { return l == "" || l[0] == '#' }), nil
}

// Broken returns a message for each promised line that is missing from the current lines. The
// message shows the current line for the same name, if there is one.
func Broken(promised, current []string) []string {
	there, alike := map[string]bool{}, map[string]string{}
	for _, line := range current {
		there[line] = true
		if k := subject(line); alike[k] == "" {
			alike[k] = line
		}
	}
	var broken []string
	for _, line := range promised {
		if there[line] {
			continue
		}
		instead := "missing"
		if now := alike[subject(line)]; now != "" {
			instead = "found: " + now
		}
		broken = append(broken, fmt.Sprintf("promised: %s; %s", line, instead))
	}
	return broken
}

// Add merges lines into a list, and returns how many were new. It removes none.
func Add(file string, lines []string) (int, error) {
	promised, err := Promises(file)
	if err != nil {
		return 0, err
	}
	all := slices.Concat(promised, lines)
	slices.Sort(all)
	all = slices.Compact(all)
	text, err := os.ReadFile(file)
	if err != nil {
		return 0, err
	}
	var head strings.Builder
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "#") {
			head.WriteString(line)
		}
	}
	return len(all) - len(promised),
		os.WriteFile(file, []byte(head.String()+strings.Join(all, "\n")+"\n"), 0o666)
}

// named matches an API line up to the declared name.
var named = regexp.MustCompile(
	`^pkg \S+, (const|var|func|type|method \(\*?\w+\)) \w+( (struct|interface), \w+)?`)

// subject returns a line without its type or value.
func subject(line string) string {
	if name := named.FindString(line); name != "" {
		return name
	}
	return line[:max(strings.LastIndexByte(line, ' '), 0)]
}
