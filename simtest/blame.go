package simtest

import (
	"errors"
	"regexp"
	"strings"
)

var errExitZero = errors.New("exit status 0")

// conclude completes the verdict with what the child could not report itself: a stall, its death,
// or a failure in a cleanup.
func (r *result) conclude(test string, stalled bool, exit error) {
	testFailed := strings.Contains(r.output, "--- FAIL: "+test+" (")
	switch {
	case stalled:
		r.Rule, r.Text, r.IsSuspect = ruleStall, describeStall(r.output), r.isReacting
	case !r.hasVerdict:
		r.Rule, r.Text = describeExit(r.output, exit)
		r.FailedInShutdown = r.isShuttingDown
		r.IsSuspect = r.isReacting && !r.isShuttingDown ||
			r.isShuttingDown && errors.Is(exit, errExitZero) || r.namesProvokedError()
	case r.Rule == ruleTest:
		r.Text = "the test itself failed:\n" + tail(r.output, 40)
		r.IsSuspect = r.IsSuspect || r.namesProvokedError()
	case strings.HasPrefix(r.Rule, ruleErrorf):
		r.IsSuspect = r.IsSuspect || r.namesProvokedError()
	case r.Rule != "":
	case !r.isCleaned && strings.Contains(r.output, "from outside bubble"):
		r.Rule, r.Text = ruleSetup, "a cleanup uses a channel or timer of the run, which has ended: "+
			"release it with defer in the process or client that made it"
	case !r.isCleaned, testFailed && strings.Contains(r.output, "\npanic: "):
		_, r.Text = describeExit(r.output, exit)
		r.Rule, r.Text = ruleCleanup, "a cleanup failed: "+r.Text
	case testFailed:
		r.Rule, r.Text = ruleCleanup, "the test failed in a cleanup:\n"+tail(r.output, 40)
	}
}

var (
	shutdownError = regexp.MustCompile(`closed network connection|Server closed|context canceled`)
	crashError    = regexp.MustCompile(shutdownError.String() + `|file already closed|network is down`)
)

// namesProvokedError reports whether the failure quotes an error that a process gets because it has
// crashed, or because the run is over, as in log.Fatal(http.Serve(l, h)). Any other failure during
// shutdown is the program's own.
func (r *result) namesProvokedError() bool {
	return r.FailedInShutdown && shutdownError.MatchString(r.Text) ||
		r.hasReacted && crashError.MatchString(r.Text)
}
