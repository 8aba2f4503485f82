// Command prove runs z3 on the proofs in specs, which docs/internals/proof.md describes.
//
//	make prove, or bin/prove [-seeds n] [-only text]
//
// It runs three kinds of query, and prints each with its answer and the solver's CPU time:
//
//   - The proof obligations, with each solver seed from 1 to n. The answer must be "unsat": there
//     is no counterexample.
//   - The witnesses in MC*.smt2, against vacuity. The answer must be "sat": there is such a state
//     or run.
//   - One query for each mutant of the specification in errors.txt. The answer must be "sat": a
//     mutated step violates the lemma that errors.txt names.
//
// The exit code is 0 if all answers are as expected, 1 if one is not, 2 for a usage error, and 3 if
// z3 is not installed.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"strings"
)

func main() { os.Exit(run(os.Args[1:], os.Stdout, os.Stderr, "z3")) }

func run(args []string, stdout, stderr io.Writer, solver string) int {
	set := flag.NewFlagSet("prove", flag.ContinueOnError)
	set.SetOutput(stderr)
	seeds := set.Int("seeds", 5, "number of solver seeds for each proof obligation")
	only := set.String("only", "", "run only the queries whose title contains this text")
	err := set.Parse(args)
	switch {
	case errors.Is(err, flag.ErrHelp):
		return 0
	case err == nil && (*seeds < 1 || set.NArg() > 0):
		fmt.Fprintln(stderr, "prove: usage: prove [-seeds n] [-only text], n at least 1")
		return 2
	case err != nil:
		return 2
	}
	if _, err := exec.LookPath(solver); err != nil {
		fmt.Fprintln(stderr, "prove: z3 is not installed, so nothing is proved.",
			"Debian and Ubuntu have it: apt-get install z3")
		return 3
	}
	list, err := queries(*seeds)
	if err != nil {
		fmt.Fprintln(stderr, "prove:", err)
		return 1
	}
	answers, asked, wrong := make([]chan answer, len(list)), 0, 0
	free := make(chan bool, runtime.GOMAXPROCS(0))
	for i := range list {
		answers[i] = make(chan answer, 1)
		if !strings.Contains(list[i].title, *only) {
			continue
		}
		go func() {
			free <- true
			answers[i] <- ask(solver, &list[i])
			<-free
		}()
	}
	for i, q := range list {
		if !strings.Contains(q.title, *only) {
			continue
		}
		a := <-answers[i]
		says := "ok"
		asked++
		if a.text != q.want {
			wrong++
			says = "WRONG, not " + q.want
		}
		fmt.Fprintf(stdout, "%-5s %6.1f s  %s: %s\n", a.text, a.seconds, q.title, says)
	}
	if asked == 0 {
		fmt.Fprintf(stderr, "prove: no query matches %q: try a proof, such as LastResource\n", *only)
		return 2
	}
	fmt.Fprintf(stdout, "%d queries, %d wrong answers\n", asked, wrong)
	if wrong > 0 {
		return 1
	}
	return 0
}

type answer struct {
	text    string
	seconds float64
}

// ask runs the solver on one query. Its limit is in resource units, not seconds, so that a busy
// machine gets the same answer.
func ask(solver string, q *query) answer {
	cmd := exec.Command(solver, "-in", fmt.Sprintf("rlimit=%d", maxWork),
		fmt.Sprintf("smt.random_seed=%d", q.seed), fmt.Sprintf("sat.random_seed=%d", q.seed))
	cmd.Stdin = strings.NewReader(q.text)
	out, err := cmd.CombinedOutput()
	text := strings.Join(strings.Fields(string(out)), " ")
	if text == "" {
		text = fmt.Sprint(err)
	}
	if cmd.ProcessState == nil { // The solver did not start, for example because memory is short.
		return answer{text, 0}
	}
	return answer{text, (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds()}
}
