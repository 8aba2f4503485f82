package servercmd

import "testing"

func TestServeValidatesListenAddress(t *testing.T) {
	const servers = "--servers=127.0.0.1:1,127.0.0.1:2,127.0.0.1:3"
	for want, args := range map[string][]string{
		`listen address ":7501": without TLS`:   {"--listen=:7501", "--id=1", servers},
		`listen address "7501": want HOST:PORT`: {"--listen=7501", "--id=1", servers},
		"--dev and --listen":                    {"--listen=127.0.0.1:1", "--dev"},
	} {
		app.Rejects(t, want, "", append([]string{"serve", "--data", t.TempDir()}, args...)...)
	}
}
