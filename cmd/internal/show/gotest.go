package show

import (
	"cmp"
	"strings"

	"paxoscommit/fuzz"
	"paxoscommit/harness"
)

// GoTest returns a regression test that fails while the schedule violates a property. The default
// name is that of fuzz.TestName.
func GoTest(name string, s *harness.Schedule) (string, error) {
	expects, v := *s, harness.Replay(s).Violation
	if v != nil {
		expects.Expect = v.Property
	}
	var b strings.Builder
	err := fuzz.WriteRegression(&b, cmp.Or(name, fuzz.TestName(s)), &expects, v)
	return b.String(), err
}
