package docs_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// folders returns those of a program's packages, or of all that match a pattern, in this project.
func folders(t *testing.T, module string, args ...string) (list []string) {
	t.Helper()
	run := func(dir string, args ...string) []string {
		cmd := exec.CommandContext(t.Context(), "go", append([]string{"list"}, args...)...)
		cmd.Dir, cmd.Stderr = dir, t.Output()
		out, err := cmd.Output()
		require.NoError(t, err)
		return strings.Fields(string(out))
	}
	ours := run("..", "-m")[0] + "/"
	for _, pkg := range run(module, args...) {
		if folder, ok := strings.CutPrefix(pkg, ours); ok {
			list = append(list, folder)
		}
	}
	return list
}

// tableOf returns the folders that the tables below a heading of architecture.md name.
func tableOf(t *testing.T, heading string) (list []string) {
	t.Helper()
	page, err := os.ReadFile("internals/architecture.md")
	require.NoError(t, err)
	_, section, ok := strings.Cut(string(page), "\n## "+heading+"\n")
	require.True(t, ok, heading)
	section, _, _ = strings.Cut(section, "\n## ")
	for _, row := range regexp.MustCompile(`(?m)^\| (.*?) \|`).FindAllStringSubmatch(section, -1) {
		for _, folder := range regexp.MustCompile("`(.*?)/`").FindAllStringSubmatch(row[1], -1) {
			list = append(list, folder[1])
		}
	}
	return list
}

// TestArchitectureListsWhatShips: the first table has every package of this project that a service
// or a server links, and no other.
func TestArchitectureListsWhatShips(t *testing.T) {
	linked := folders(t, "../txn", "-deps", ".", "./cmd/...")
	linked = append(linked, folders(t, "..", "-deps", "./node/server")...)
	slices.Sort(linked)
	listed := tableOf(t, "What ships")
	slices.Sort(listed)
	require.Equal(t, slices.Compact(linked), listed)
}

// TestArchitectureNamesAllFolders: each package has a row. Below a folder that ships it needs one
// of its own, and elsewhere the row of a folder above it will do.
func TestArchitectureNamesAllFolders(t *testing.T) {
	ships := tableOf(t, "What ships")
	others := append(tableOf(t, "What finds its bugs"), tableOf(t, "Guests")...)
	for _, folder := range append(folders(t, "..", "./..."), folders(t, "../txn", "./...")...) {
		below := func(row string) bool { return strings.HasPrefix(folder+"/", row+"/") }
		require.True(t, slices.Contains(ships, folder) || slices.ContainsFunc(others, below),
			"architecture.md has no row for %s", folder)
	}
}

// TestArchitectureNamesWhatExists: each file, and what it says to look for there.
func TestArchitectureNamesWhatExists(t *testing.T) {
	page, err := os.ReadFile("internals/architecture.md")
	require.NoError(t, err)
	named := regexp.MustCompile("`([\\w/]+/\\w+\\.go)`(?:, `(\\w+)`)?")
	places := named.FindAllStringSubmatch(string(page), -1)
	require.NotEmpty(t, places)
	for _, place := range places {
		text, err := os.ReadFile(filepath.Join("..", place[1]))
		require.NoError(t, err)
		name := regexp.MustCompile(`(?m)^(func (\([^)]*\) )?|type )` + place[2] + `\b`)
		require.True(t, place[2] == "" || name.Match(text), place[0])
	}
}

// TestManualListsAllPages of this folder.
func TestManualListsAllPages(t *testing.T) {
	manual, err := os.ReadFile("README.md")
	require.NoError(t, err)
	pages, err := filepath.Glob("*/*.md")
	require.NoError(t, err)
	for _, page := range pages {
		if page != "README.md" {
			require.Contains(t, string(manual), "]("+page+")")
		}
	}
}
