package docs_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const (
	// shellWord matches a part of a command: a quoted string, or a character that does not end it.
	shellWord = `(?:'[^']*'|"[^"]*"|[^'"|;&])`
	// sedArgument matches a call of sed up to the start of any argument.
	sedArgument = `\bsed (?:` + shellWord + `* )?`
)

// unportable lists what works in bash with GNU tools, but not in the terminal of a Mac.
var unportable = []struct {
	find   *regexp.Regexp
	remedy string
}{
	{
		regexp.MustCompile(`^(?:(?:` + shellWord + `|[|;&])*\s)?#`),
		"interactive zsh has no comments: move it into the prose",
	},
	{regexp.MustCompile(`\bread (?:-\w+ )*-\w*p`), "read -p is no prompt in zsh: use printf"},
	{regexp.MustCompile(sedArgument + `-[En]*i\s`), "BSD sed needs a suffix: write -i.bak"},
	{regexp.MustCompile(sedArgument + `-(?:-\w|[En]*[sz])`), "BSD sed lacks this option"},
	{
		regexp.MustCompile(sedArgument + `['"][^'"]*\\[+?|<>bsSwW]`),
		"BSD sed lacks this escape: use -E, or a bracket expression",
	},
	{
		regexp.MustCompile(sedArgument + `['"](?:\$|\d+|/[^/]*/) ?[aic]`),
		"BSD sed has no one-line a, i or c: use s, or echo",
	},
}

// commandStart tells a command from output or prose, where no prompt or language marks it.
var commandStart = regexp.MustCompile(
	`^(?:[A-Z_]+=.*|cd|git|go|make|sed|paxoscommit(?:-ops)?|(?:bin|\.|\.ci)/\S+) `)

// portabilityFaults returns a remedy for each line of a page with an unportable command.
func portabilityFaults(page string) map[int]string {
	faults := map[int]string{}
	inShellBlock := false
	for i, line := range strings.Split(page, "\n") {
		line = strings.TrimSpace(line)
		if language, isFence := strings.CutPrefix(line, "```"); isFence {
			inShellBlock = language == "sh" || language == "bash"
			continue
		}
		for span := range strings.SplitSeq(line, "`") { // a table or a sentence has inline commands
			command, hasPrompt := strings.CutPrefix(span, "$ ")
			if !inShellBlock && !hasPrompt && !commandStart.MatchString(command) {
				continue
			}
			for _, u := range unportable {
				if u.find.MatchString(command) {
					faults[i+1] = u.remedy
				}
			}
		}
	}
	return faults
}

func TestCommandsOfPagesArePortable(t *testing.T) {
	t.Parallel()
	for _, page := range trackedFiles(t, "'*.md'") {
		for line, remedy := range portabilityFaults(read(t, page)) {
			t.Errorf("%s:%d: %s", page, line, remedy)
		}
	}
}

func TestPortabilityCheckRejectsOnlyUnportableCommands(t *testing.T) {
	for _, c := range []struct{ bad, good string }{
		{"```sh\nchmod 644 key # why\n```", "```sh\nchmod 644 key\n```\n# Heading"},
		{"```sh\n# why\n```", "```yaml\n# why\n```"},
		{"    make run   # why", "    output   # of a command"},
		{"| `make run # why` |", "| `make run` # 1 |"},
		{`$ ls | grep 'a' # it's why`, `$ echo 'a # b' "c # d" $#`},
		{`$ read -rsp 'Password: ' P`, `$ read -rs P`},
		{`$ sed -i 's/a/b/' f`, `$ sed -i.bak 's/a/b/' f`},
		{`$ sed -e 's|a|b|' -i f`, `$ sed -e 's|a|b|' f | grep -i b`},
		{`$ sed --quiet 1p`, `$ sed -n 's/a --b/c/p'`},
		{`$ sed 's/a\+/b/'`, `$ sed -E 's/a+/b/'`},
		{`$ sed '$aend'`, `$ sed '$d'`},
	} {
		require.Len(t, portabilityFaults(c.bad), 1, c.bad)
		require.Empty(t, portabilityFaults(c.good), c.good)
	}
}

// A checkout's path may contain a space.
func TestRecipesQuoteCheckoutPath(t *testing.T) {
	quoted := regexp.MustCompile(`'[^']*'|"[^"]*"`)
	for line := range strings.Lines(read(t, "../Makefile")) {
		if strings.HasPrefix(line, "\t") {
			require.NotContains(t, quoted.ReplaceAllString(line, ""), "$(CURDIR)", line)
		}
	}
}

// The reader's own proxy may be the only one that their network allows.
func TestInstallationKeepsReadersProxy(t *testing.T) {
	settings := regexp.MustCompile("GOPROXY=[^`\n]*").
		FindAllString(read(t, "reference/install.md"), -1)
	require.NotEmpty(t, settings)
	for _, setting := range settings {
		require.Contains(t, setting, "$(go env GOPROXY)")
	}
}
