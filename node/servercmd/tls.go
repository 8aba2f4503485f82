package servercmd

import (
	"crypto/tls"

	"paxoscommit/node/server"

	"github.com/spf13/cobra"
)

// tlsFlags name the PEM files for mutual TLS.
type tlsFlags struct{ cert, key, ca string }

// read returns nil if no file is named.
func (f *tlsFlags) read() (*tls.Config, error) { return server.TLS(f.cert, f.key, f.ca) }

func (f *tlsFlags) add(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&f.cert, "cert", "", "TLS certificate file (PEM)")
	flags.StringVar(&f.key, "key", "", "private key file of --cert (PEM)")
	flags.StringVar(&f.ca, "ca", "", "file with the trusted CA certificates (PEM)")
}
