package show

import (
	"fmt"
	"regexp"
)

// Mutant is the ID of a deliberate bug, such as A03, or "" for none. Whatever a program with a
// mutant writes must name it, or it would accuse the real protocol.
type Mutant string

// headerAndTag matches the first line of a schedule, and the comment that names its mutant. A
// comment needs no new format, and survives in a Go test, a log and a URL.
var headerAndTag = regexp.MustCompile(
	`(?m)^([ \t]*paxoscommit schedule \d+\r?\n)(?:[ \t]*# mutant ([\w-]{1,60})\b.*\n)?`)

// Tag names the mutant in each schedule of a text.
func (m Mutant) Tag(text string) string {
	if m == "" {
		return text
	}
	return headerAndTag.ReplaceAllString(text, "${1}# mutant "+string(m)+" (a deliberate bug)\n")
}

// MutantOf returns the mutant with which a schedule was tagged.
func MutantOf(schedule string) Mutant {
	if found := headerAndTag.FindStringSubmatch(schedule); found != nil {
		return Mutant(found[2])
	}
	return ""
}

// SetMutant names the program's active mutant in the title. If the run was recorded with another
// one, that explains an Unknown verdict, so call it after setting p.Unknown.
func (p *Picture) SetMutant(active, recorded Mutant) {
	p.mutant = active
	if p.Unknown != nil && recorded != "" && recorded != active {
		p.Unknown = fmt.Errorf("the run was recorded with mutant %[1]s, so open it with paxoscommit "+
			"show --mutant %[1]s: %w", recorded, p.Unknown)
	}
}
