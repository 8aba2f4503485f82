package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"time"
)

var (
	violation = regexp.MustCompile(`(?m)^ *\S+\.go:\d+: \w+ at step \d+`)
	execs     = regexp.MustCompile(`execs: (\d+)`)
)

// A search is one way to run the probe.
type search struct {
	program string
	without string   // the strategy to leave out, if any
	args    []string // override the flags of the bug
}

// A result is the cost of a search, up to the detection or the end of its budget.
type result struct {
	found   bool
	execs   int // runs or inputs; 0 if the seed corpus fails
	seconds float64
}

// execute runs a search in an empty directory, so that go test -fuzz has no corpus.
func (b *bench) execute(
	ctx context.Context, s search, g *bug, seed int, env ...string,
) (*exec.Cmd, []byte, error) {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Minute) // only a hang takes that long
	defer cancel()
	dir, err := os.MkdirTemp(b.dir, "search")
	if err != nil {
		return nil, nil, err
	}
	args := slices.Concat(g.flags, s.args, []string{"--seed", strconv.Itoa(seed)})
	cmd := exec.CommandContext(ctx, filepath.Join(b.dir, s.program), args...)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "GOMAXPROCS=1", "WITHOUT="+s.without)
	cmd.Env = append(cmd.Env, env...)
	out, err := cmd.CombinedOutput()
	return cmd, out, err
}

// probe measures a search. Any failure other than a violation is an error.
func (b *bench) probe(ctx context.Context, s search, g *bug, seed int) (result, error) {
	cmd, out, err := b.execute(ctx, s, g, seed)
	r := result{found: violation.Match(out)}
	if err != nil && !r.found {
		return r, fmt.Errorf("seed %d: %w\n%s", seed, err, out)
	}
	r.seconds = (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds()
	if all := execs.FindAllSubmatch(out, -1); all != nil {
		r.execs, _ = strconv.Atoi(string(all[len(all)-1][1]))
	}
	return r, nil
}

// measure runs a search with each seed, and returns its cell of the table. It stops once most seeds
// have missed the bug, because the median is then censored.
func (b *bench) measure(ctx context.Context, s search, g *bug) (string, error) {
	var found, missed []result
	for seed := 1; seed <= b.seeds && len(missed) <= b.seeds/2; seed++ {
		r, err := b.probe(ctx, s, g, seed)
		switch {
		case err != nil:
			return "", err
		case r.found:
			found = append(found, r)
		default:
			missed = append(missed, r)
		}
	}
	return median(found, missed, b.seeds), nil
}

// median formats the median cost, rounded to one digit. A miss ranks above every detection. If most
// seeds missed, the cheapest miss is a lower bound, and its count is the exact budget.
func median(found, missed []result, seeds int) string {
	if len(missed) > seeds/2 {
		count, seconds := ranked(missed, 0)
		return fmt.Sprintf("> %s in %v s", withCommas(count), round(seconds))
	}
	count, seconds := ranked(found, seeds/2)
	text := fmt.Sprintf("%s in %v s", withCommas(int(round(float64(count)))), round(seconds))
	if len(missed) > 0 {
		text += fmt.Sprintf(" (%d missed)", len(missed))
	}
	return text
}

// ranked returns the count and the time that have the given rank, from 0 for the lowest.
func ranked(list []result, rank int) (int, float64) {
	counts, seconds := make([]int, len(list)), make([]float64, len(list))
	for i, r := range list {
		counts[i], seconds[i] = r.execs, r.seconds
	}
	slices.Sort(counts)
	slices.Sort(seconds)
	return counts[rank], seconds[rank]
}

// round rounds to one significant digit.
func round(x float64) float64 {
	x, _ = strconv.ParseFloat(fmt.Sprintf("%.0e", x), 64) // it parses every formatted number
	return x
}

func withCommas(n int) string {
	if n < 1000 {
		return strconv.Itoa(n)
	}
	return fmt.Sprintf("%s,%03d", withCommas(n/1000), n%1000)
}
