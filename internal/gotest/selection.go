package main

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// checkSelection returns an error for each alternative of -run or -fuzz that matches none of the
// tests. The pattern ^$ is exempt: it is the usual way to select no test.
func checkSelection(args, tests []string) (err error) {
	for i, arg := range args {
		name, pattern, hasValue := strings.Cut(strings.TrimLeft(arg, "-"), "=")
		if !strings.HasPrefix(arg, "-") || name != "run" && name != "fuzz" {
			continue
		}
		if !hasValue && i+1 < len(args) {
			pattern = args[i+1]
		}
		for _, one := range alternatives(pattern) {
			matches := func(test string) bool { return match(one, test) }
			if one != "^$" && !slices.ContainsFunc(tests, matches) {
				err = errors.Join(err, fmt.Errorf(
					"FAIL\t-%s: %s matches no test that ran: was the test renamed or skipped?", name, one))
			}
		}
	}
	return err
}

var innermostGroup = regexp.MustCompile(`\(([^()]*)\)`)

// alternatives expands a pattern: A|B/(c|d) gives A, B/c and B/d. It treats every parenthesis and
// bar as an operator, and supports no quantifier after a group.
func alternatives(pattern string) (all []string) {
	group := innermostGroup.FindStringSubmatchIndex(pattern)
	if group == nil {
		return strings.Split(pattern, "|")
	}
	for choice := range strings.SplitSeq(pattern[group[2]:group[3]], "|") {
		all = append(all, alternatives(pattern[:group[0]]+choice+pattern[group[1]:])...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// match reports whether each level of a pattern matches that level of a test's name.
func match(pattern, test string) bool {
	levels, names := strings.Split(pattern, "/"), strings.Split(test, "/")
	if len(names) < len(levels) {
		return false
	}
	for i, level := range levels {
		level = strings.ReplaceAll(level, " ", "_") // as go test rewrites names
		if ok, err := regexp.MatchString(level, names[i]); err != nil || !ok {
			return false
		}
	}
	return true
}
