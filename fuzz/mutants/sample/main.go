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
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"time"
)

// A target is a directory tree to mutate, and the packages whose tests exercise it. The tests of
// the mutated package itself always run first.
type target struct {
	dir     string
	exclude string // a pattern of paths below dir that are not production code
	tests   []string
}

func targets() []target {
	return []target{
		{dir: "core/paxoscommit", exclude: `^peers/`, tests: []string{"core", "fuzz", "harness/explore"}},
		{dir: "internal/link", tests: []string{"node/server", "txn"}},
		{dir: "node/internal/wal", tests: []string{"node/server"}},
		{dir: "node/server", tests: []string{"txn"}},
		{dir: "txn", exclude: `^(bank|cmd|databases|example|examples)/`, tests: []string{"txn"}},
	}
}

func main() {
	gremlins := flag.String("gremlins", "gremlins", "name or absolute path of the gremlins binary")
	seed := flag.Uint64("seed", 1, "seed of the sample")
	size := flag.Int("n", 80, "number of mutants in the sample")
	only := flag.String("only", "", "sample only mutants whose FILE:LINE:COLUMN matches this pattern")
	timeout := flag.Duration("timeout", 4*time.Minute, "timeout for the tests of one package")
	flag.Parse()
	r := runner{root: ".", timeout: *timeout}
	if err := run(context.Background(), &r, *gremlins, *only, *seed, *size); err != nil {
		fmt.Fprintln(os.Stderr, "sample:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, r *runner, gremlins, only string, seed uint64, size int) error {
	pattern, err := regexp.Compile(only)
	if err != nil {
		return fmt.Errorf("-only: %w", err)
	}
	var all []mutant
	for _, t := range targets() {
		found, err := list(ctx, gremlins, t)
		if err != nil {
			return err
		}
		all = append(all, found...)
	}
	all = slices.DeleteFunc(all, func(m mutant) bool { return !pattern.MatchString(m.position()) })
	random := rand.New(rand.NewPCG(seed, 0))
	random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	fmt.Printf("sampling %d of %d mutants, seed %d\n", min(size, len(all)), len(all), seed)
	return score(ctx, r, all, size, os.Stdout)
}

// score tests mutants in order until size of them have compiled, and prints the results.
func score(ctx context.Context, r *runner, mutants []mutant, size int, out io.Writer) error {
	tested, killed := 0, 0
	for _, m := range mutants {
		if tested == size {
			break
		}
		line, killer, err := r.test(ctx, m)
		if errors.Is(err, errBuild) {
			continue
		}
		if err != nil {
			return fmt.Errorf("%s: %w", m.position(), err)
		}
		tested++
		if killer == "" {
			fmt.Fprintf(out, "SURVIVED %s %s\n\t%s\n", m.position(), m.operator, line)
			continue
		}
		killed++
		fmt.Fprintf(out, "killed   %s %s by %s\n", m.position(), m.operator, killer)
	}
	if tested == 0 {
		return errors.New("no mutant was selected, or none compiles")
	}
	fmt.Fprintf(out, "%d of %d mutants killed (%d%%)\n", killed, tested, 100*killed/tested)
	return nil
}
