//go:build unix

package deploy

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/compose-spec/compose-go/v2/loader"
	"github.com/compose-spec/compose-go/v2/types"
	"github.com/stretchr/testify/require"
)

// loadCompose uses the loader of docker compose, which checks the schema and all references.
func loadCompose(t *testing.T, text string) (*types.Project, error) {
	dir, err := filepath.Abs("../../../deploy")
	require.NoError(t, err)
	return loader.LoadWithContext(t.Context(), types.ConfigDetails{
		WorkingDir: dir, Environment: types.Mapping{"DB_PASSWORD": "test"},
		ConfigFiles: []types.ConfigFile{{Filename: "compose.yaml", Content: []byte(text)}},
	})
}

func TestComposeFileLoadsAndItsServersRun(t *testing.T) {
	t.Parallel()
	text := read(t, "compose.yaml")
	_, err := loadCompose(t, strings.Replace(text, "read_only", "readonly", 1))
	require.ErrorContains(t, err, "readonly")
	project, err := loadCompose(t, text)
	require.NoError(t, err)
	for name, service := range project.Services {
		for _, port := range service.Ports {
			require.Equal(t, "127.0.0.1", port.HostIP, name)
		}
	}

	newCluster(t, func(id int) []string {
		s := project.Services[fmt.Sprint("server", id)]
		require.FileExists(t, filepath.Join(s.Build.Context, s.Build.Dockerfile))
		require.Contains(t, read(t, "Dockerfile"), fmt.Sprintf("ENTRYPOINT [%q]", s.Entrypoint[0]))
		return slices.Concat(s.Entrypoint[1:], s.Command)
	}).awaitHealthy()
}
