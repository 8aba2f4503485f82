package fuzz

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// A confirmation is the search that confirms a fix. A regression test alone often passes an
// incomplete one, because minimization removes each participant and fault that its one run does not
// need.
type confirmation struct {
	advice  string   // one line of the report
	options *Options // if not nil, the test itself ends with a Check of these
}

const replaysOneRun = "This test covers one run. To confirm a fix, "

// bySameSearch is the advice for a schedule of unknown origin. It fits one line of a comment.
const bySameSearch = "To confirm a fix, also repeat the whole go test or the command that found " +
	"the bug."

func byPackage() confirmation {
	return confirmation{advice: replaysOneRun + "run the package's whole go test, which calls Check."}
}

func byCommand() confirmation {
	return confirmation{advice: replaysOneRun + "run the same command again."}
}

// confirmationOfTarget gives a package one Check for the protocol and the options of each target,
// because a plain go test repeats only a few inputs of a target. With one in each test, 30 tests
// would repeat one search, and print each new bug 30 times.
func (o *Options) confirmationOfTarget() confirmation {
	g := sourceOf(o.Protocol)
	call := g.checkCall(o)
	switch {
	case g.Err != nil: // without one of its options, Check could accuse a correct protocol
		return confirmation{advice: replaysOneRun + "run go test -fuzz again."}
	case !isRegistered(o.Protocol) && hasCall(call): // a registered one's test is in a new directory
		return byPackage()
	}
	return confirmation{"This test replays the run, and then calls Check to confirm a fix.", o}
}

// confirmationOfInference replaces c for a test that ends at an inferred violation. That run passes
// once the protocol declares OwnConventions, so only a search keeps the test red until the bug is
// fixed (mutant inferred-test-lacks-search).
//
// The search omits permanent crashes, which the commands inject by default. They would fail a fixed
// protocol that blocks by design, and a wrong outcome needs only a slow process.
func (o *Options) confirmationOfInference(c confirmation) confirmation {
	search := *o
	search.Faults = cmp.Or(o.Faults&^Deaths, NoFaults)
	search.MayDie = 0
	if n := o.CheckRuns; n == defaultCheckRuns || n == defaultCheckRuns/10 { // Check has set it
		search.CheckRuns = 0
	}
	if own := search.confirmationOfTarget(); own.options != nil {
		return own
	}
	return c
}

// hasCall reports whether a test in the working directory, where go test runs, has this call of
// Check. Another call does not count, because it may lack the fault, the size or the protocol that
// an incomplete fix gets wrong. In doubt it reports false, which only costs another search. It
// avoids go/parser: see IsTestName.
func hasCall(call string) bool {
	commentOrLiteral := regexp.MustCompile(`//.*|/\*(?s:.*?)\*/|` + "`[^`]*`" +
		`|("(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*')`)
	byDefault := strings.Replace(call, "{Faults: fuzz.AllFaults})", "{})", 1)
	same := regexp.MustCompile(`\s` + regexp.QuoteMeta(call) + `|\s` + regexp.QuoteMeta(byDefault))
	exclusion := regexp.MustCompile(`//go:build |\.Skip(f|Now)?\(`)
	files, _ := filepath.Glob("[^._]*_test.go") // go test ignores the others
	return slices.ContainsFunc(files, func(file string) bool {
		source, _ := os.ReadFile(file) // an unreadable file calls nothing
		mayBeExcluded := exclusion.Match(source)
		// A protocol's value can have a quoted string, so those stay.
		return !mayBeExcluded && same.Match(commentOrLiteral.ReplaceAll(source, []byte("$1")))
	})
}
