// Command sample estimates the mutation score of the production code: it runs the short tests
// against a random sample of the mutants that Gremlins (https://gremlins.dev) finds.
//
//	make mutation-sample SEED=1 SAMPLE=80
//
// Gremlins itself cannot sample, and runs only the tests of the mutated package. So it only lists
// the mutants here, and this command applies each with go test -overlay.
//
// A mutant that does not compile is replaced by the next one. A mutant that makes the tests hang
// counts as killed. Equivalent mutants count as survivors, so the score is a lower bound.
package main

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"runtime"
	"slices"
	"time"
)

// A target is a directory tree to mutate, and the packages whose tests exercise it. The tests of
// the mutated package itself always run first.
type target struct {
	dir     string
	exclude string // a pattern of paths below dir that are not part of the target
	tests   []string
}

func targets() []target {
	return []target{
		{dir: "core/paxoscommit", exclude: `^peers/`, tests: []string{"core", "fuzz", "harness/explore"}},
		{dir: "internal/link", tests: []string{"node/server", "txn"}},
		{dir: "node/internal/membership", tests: []string{"node/server", "txn"}},
		{dir: "node/internal/wal", tests: []string{"node/server"}},
		{dir: "node/server", tests: []string{"txn"}},
		{
			dir:     "txn",
			exclude: `^(bank|cmd|databases|examples|internal/memstore|telemetry|txntest)/`,
			tests:   []string{"txn"},
		},
	}
}

func main() {
	gremlins := flag.String("gremlins", "gremlins", "name or absolute path of the gremlins binary")
	seed := flag.Uint64("seed", 1, "seed of the sample")
	size := flag.Int("n", 80, "number of mutants in the sample")
	only := flag.String("only", "", "sample only mutants whose FILE:LINE:COLUMN matches this pattern")
	timeout := flag.Duration("timeout", 6*time.Minute, "timeout for the tests of one package")
	flag.Parse()
	mutants, err := shuffled(context.Background(), *gremlins, *only, *seed)
	if err == nil {
		fmt.Printf("sampling %d of %d mutants, seed %d\n", min(*size, len(mutants)), len(mutants), *seed)
		r := runner{root: ".", timeout: *timeout}
		s := sample{runner: &r, size: *size, out: os.Stdout, mutants: mutants}
		err = s.score(runtime.GOMAXPROCS(0))
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "sample:", err)
		os.Exit(1)
	}
}

// shuffled returns the mutants whose position matches a pattern, in the order that seed determines.
func shuffled(ctx context.Context, gremlins, only string, seed uint64) ([]mutant, error) {
	pattern, err := regexp.Compile(only)
	if err != nil {
		return nil, fmt.Errorf("-only: %w", err)
	}
	var all []mutant
	for _, t := range targets() {
		found, err := list(ctx, gremlins, t)
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	all = slices.DeleteFunc(all, func(m mutant) bool { return !pattern.MatchString(m.position()) })
	random := rand.New(rand.NewPCG(seed, 0))
	random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all, nil
}
