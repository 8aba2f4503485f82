package link

import (
	"bytes"
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDefaultLogFollowsSetDefault(t *testing.T) {
	before := slog.Default()
	t.Cleanup(func() { slog.SetDefault(before) })
	log := RateLimited(DefaultLog()).With("cluster", "shop")
	var text bytes.Buffer
	slog.SetDefault(slog.New(slog.NewTextHandler(&text, nil)))
	log.WithGroup("of").Warn("a server is silent", "number", 2)
	require.Regexp(t, `level=WARN msg="a server is silent" cluster=shop of\.number=2\n$`,
		text.String())
}
