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

// packageDirs runs go list in a module, and returns the directories of the listed packages that
// belong to this project.
func packageDirs(t *testing.T, module string, args ...string) (list []string) {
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
		if dir, ok := strings.CutPrefix(pkg, ours); ok {
			list = append(list, dir)
		}
	}
	return list
}

// tableOf returns the directories that the tables below a heading of architecture.md name.
func tableOf(t *testing.T, heading string) (list []string) {
	t.Helper()
	page, err := os.ReadFile("internals/architecture.md")
	require.NoError(t, err)
	_, section, ok := strings.Cut(string(page), "\n## "+heading+"\n")
	require.True(t, ok, heading)
	section, _, _ = strings.Cut(section, "\n## ")
	for _, row := range regexp.MustCompile(`(?m)^\| (.*?) \|`).FindAllStringSubmatch(section, -1) {
		for _, dir := range regexp.MustCompile("`(.*?)/`").FindAllStringSubmatch(row[1], -1) {
			list = append(list, dir[1])
		}
	}
	return list
}

// The first table lists exactly the packages of this project that a service, a server or the
// operators' binary links.
func TestArchitectureListsProductionPackages(t *testing.T) {
	linked := packageDirs(t, "../txn", "-deps", ".", "./cmd/...")
	linked = append(linked, packageDirs(t, "..", "-deps", "./node/server")...)
	slices.Sort(linked)
	listed := tableOf(t, "Production code")
	slices.Sort(listed)
	require.Equal(t, slices.Compact(linked), listed)
}

// A production package needs its own row. For any other package, the row of a parent directory is
// enough.
func TestArchitectureCoversAllPackages(t *testing.T) {
	production := tableOf(t, "Production code")
	others := append(tableOf(t, "Verification tools"), tableOf(t, "Other packages")...)
	for _, dir := range append(packageDirs(t, "..", "./..."), packageDirs(t, "../txn", "./...")...) {
		below := func(row string) bool { return strings.HasPrefix(dir+"/", row+"/") }
		require.True(t, slices.Contains(production, dir) || slices.ContainsFunc(others, below),
			"architecture.md has no row for %s", dir)
	}
}

func TestArchitectureNamesExistingDeclarations(t *testing.T) {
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
