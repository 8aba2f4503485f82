package main

import (
	"errors"
	"os"
	"regexp"
	"slices"
	"strings"
)

// readsShort matches source code whose behavior depends on -short. That includes the skip message
// for a missing program, because only -short allows such a skip.
var readsShort = regexp.MustCompile(`testing\.Short\b|"test\.short"|` + remedy.String())

// longPackages returns the packages of a pattern whose tests may do more without -short. Their test
// binaries link a file that reads that flag, which may belong to a library such as rapid.
func longPackages(module, pattern string) (long []string, err error) {
	const format = `{{if not .Standard}}{{.ImportPath}}|{{join .Deps ","}}` +
		`{{range .GoFiles}}|{{$.Dir}}/{{.}}{{end}}{{end}}`
	lines, err := goList(module, "-deps", "-test", "-f", format, pattern)
	if err != nil {
		return nil, err
	}
	reads := map[string]bool{}
	for _, line := range lines { // a package follows its dependencies
		fields := strings.Split(line, "|")
		pkg, deps, files := fields[0], strings.Split(fields[1], ","), fields[2:]
		if tested, isBinary := strings.CutSuffix(pkg, ".test"); isBinary {
			if slices.ContainsFunc(deps, func(dep string) bool { return reads[dep] }) {
				long = append(long, tested)
			}
			continue
		}
		for _, file := range files {
			text, err := os.ReadFile(file)
			if err != nil {
				return nil, err
			}
			reads[pkg] = reads[pkg] || readsShort.Match(text)
		}
	}
	if long == nil { // go test would test the module's root package instead
		return nil, errors.New("no package depends on -short: leave this module out")
	}
	return long, nil
}
