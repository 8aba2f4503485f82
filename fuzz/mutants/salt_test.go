package mutants

import (
	"encoding/json"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// saltOverlay returns the overlay with which the variable HASH_SALT changes the simulator's hashes.
func saltOverlay(t *testing.T, root string) string {
	t.Helper()
	diff, err := os.ReadFile("testdata/salt.diff")
	require.NoError(t, err)
	overlay, err := Overlay("salt", diff, root, t.TempDir())
	require.NoError(t, err)
	return overlay
}

func TestSaltApplies(t *testing.T) { saltOverlay(t, "../..") }

// extendOverlay adds the files of another overlay to the first.
func extendOverlay(first, other string) error {
	var both struct{ Replace map[string]string }
	for _, file := range []string{other, first} {
		text, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		if err := json.Unmarshal(text, &both); err != nil {
			return err
		}
	}
	text, err := json.Marshal(both)
	if err != nil {
		return err
	}
	return os.WriteFile(first, text, 0o600)
}

// requireViolationWithSalts fails the test if a schedule violates the property only by luck.
func (h *trial) requireViolationWithSalts(program, schedule, property string) {
	for _, salt := range []string{"HASH_SALT=1", "HASH_SALT=2"} {
		cmd := exec.CommandContext(h.Context(), program, "replay", "-")
		cmd.Env = append(os.Environ(), salt)
		cmd.Stdin = strings.NewReader(schedule)
		out, _ := cmd.CombinedOutput() // a violation has the exit code 1
		require.Contains(h, string(out), "Violated: "+property+" ", "with %s:\n%s", salt, schedule)
	}
}
