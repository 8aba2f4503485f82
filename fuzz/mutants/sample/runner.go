package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"time"
)

var errBuild = errors.New("does not compile")

// A runner runs the short tests of packages against mutants.
type runner struct {
	root    string
	timeout time.Duration
	passing []string // packages whose tests passed without a mutant
}

// test returns the mutated line, and what killed the mutant or "" if it survived.
func (r *runner) test(ctx context.Context, m mutant) (line, killer string, err error) {
	dir, err := os.MkdirTemp("", "mutant")
	if err != nil {
		return "", "", err
	}
	defer os.RemoveAll(dir)
	overlay, line, err := r.writeOverlay(m, dir)
	if err != nil {
		return "", "", err
	}
	for _, pkg := range slices.Compact(append([]string{path.Dir(m.file)}, m.tests...)) {
		if err := r.checkBaseline(ctx, pkg); err != nil {
			return "", "", err
		}
		if killer, err = r.goTest(ctx, pkg, "-overlay="+overlay); killer != "" || err != nil {
			break
		}
	}
	return line, killer, err
}

// checkBaseline requires a package to pass unmutated. Otherwise it would kill every mutant.
func (r *runner) checkBaseline(ctx context.Context, pkg string) error {
	if slices.Contains(r.passing, pkg) {
		return nil
	}
	failure, err := r.goTest(ctx, pkg)
	if err != nil {
		failure = err.Error()
	}
	if failure != "" {
		return fmt.Errorf("%s fails without a mutant: %s", pkg, failure)
	}
	r.passing = append(r.passing, pkg)
	return nil
}

// writeOverlay writes the mutated file into dir, and returns the argument of go test -overlay.
func (r *runner) writeOverlay(m mutant, dir string) (overlay, line string, err error) {
	original, err := filepath.Abs(filepath.Join(r.root, m.file))
	if err != nil {
		return "", "", err
	}
	source, err := os.ReadFile(original)
	if err != nil {
		return "", "", err
	}
	if source, line, err = m.apply(source); err != nil {
		return "", "", err
	}
	overlay, mutated := filepath.Join(dir, "overlay.json"), filepath.Join(dir, "mutated.go")
	text, err := json.Marshal(map[string]any{"Replace": map[string]string{original: mutated}})
	return overlay, line, errors.Join(err, os.WriteFile(mutated, source, 0o600),
		os.WriteFile(overlay, text, 0o600))
}

var failureLine = regexp.MustCompile(`(?m)^--- FAIL: (\S+)|^(panic: .*|fatal error: .*)`)

// goTest runs the short tests of a package, and returns the first failure or "".
func (r *runner) goTest(ctx context.Context, pkg string, flags ...string) (string, error) {
	cmd := exec.CommandContext(ctx, "go", append([]string{
		"test", "-short", "-failfast", "-count=1", "-vet=off", "-timeout=" + r.timeout.String(),
	}, flags...)...)
	cmd.Dir = filepath.Join(r.root, pkg)
	out, err := cmd.CombinedOutput()
	if err == nil {
		return "", nil
	}
	if bytes.Contains(out, []byte("[build failed]")) {
		return "", errBuild
	}
	if m := failureLine.FindSubmatch(out); m != nil {
		return pkg + " " + string(m[1]) + string(m[2]), nil
	}
	return "", fmt.Errorf("%s in %s: %w\n%s", cmd, pkg, err, out)
}
