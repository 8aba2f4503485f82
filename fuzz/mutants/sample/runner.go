package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"paxoscommit/internal/subprocess"
)

var errBuild = errors.New("does not compile")

// A runner runs the short tests of packages against mutants. It is safe for concurrent use.
type runner struct {
	root      string
	timeout   time.Duration
	baselines sync.Map // package -> func() error
}

// test returns the mutated line, and what killed the mutant or "" if it survived.
func (r *runner) test(m mutant) (line, killer string, err error) {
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
		if err := r.checkBaseline(pkg); err != nil {
			return "", "", err
		}
		if killer, err = r.goTest(pkg, "-overlay="+overlay); killer != "" || err != nil {
			break
		}
	}
	return line, killer, err
}

// checkBaseline requires a package to pass unmutated. Otherwise it would kill every mutant.
func (r *runner) checkBaseline(pkg string) error {
	check, _ := r.baselines.LoadOrStore(pkg, sync.OnceValue(func() error {
		failure, err := r.goTest(pkg)
		if err != nil {
			failure = err.Error()
		}
		if failure != "" {
			return fmt.Errorf("%s fails without a mutant: %s", pkg, failure)
		}
		return nil
	}))
	return check.(func() error)()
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

var failureLine = regexp.MustCompile(`^--- FAIL: (\S+)|^(panic: .*|fatal error: .*)`)

// goTest runs the short tests of a package, and returns the first failure or "". It does not wait
// for the other tests, which a mutant often makes time out.
func (r *runner) goTest(pkg string, flags ...string) (string, error) {
	// Killed tests leave their temporary files. Database servers run as other users.
	tmp, err := os.MkdirTemp("", "test")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(tmp)
	if err := os.Chmod(tmp, 0o755); err != nil {
		return "", err
	}
	var stderr strings.Builder
	p, err := subprocess.Start(append([]string{
		"env", "TMPDIR=" + tmp,
		"go", "test", "-short", "-count=1", "-vet=off", "-timeout=" + r.timeout.String(),
	}, flags...), filepath.Join(r.root, pkg), &stderr)
	if err != nil {
		return "", err
	}
	var out strings.Builder
	for lines := bufio.NewReader(p.Stdout); err == nil; {
		var line string
		line, err = lines.ReadString('\n')
		if m := failureLine.FindStringSubmatch(line); m != nil {
			p.Kill()
			_ = p.Wait() // it reports the signal
			return pkg + " " + m[1] + m[2], nil
		}
		out.WriteString(line)
	}
	if err = p.Wait(); err == nil {
		return "", nil
	}
	if strings.Contains(out.String(), "[build failed]") {
		return "", errBuild
	}
	return "", fmt.Errorf("go test in %s: %w\n%s%s", pkg, err, &out, &stderr)
}
