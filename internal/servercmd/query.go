package servercmd

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"paxoscommit/internal/link"
	"paxoscommit/node/server"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// queryFlags say which servers to ask, and how.
type queryFlags struct {
	cluster string
	servers []string
	tls     tlsFlags
	json    bool
	secure  *tls.Config
}

// tlsFlags name the files with which servers and those that ask them know each other.
type tlsFlags struct{ cert, key, ca string }

func (f *tlsFlags) add(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&f.cert, "cert", "", "certificate to show, in PEM")
	flags.StringVar(&f.key, "key", "", "its key, in PEM")
	flags.StringVar(&f.ca, "ca", "", "certificate of the authority, in PEM")
}

// read returns nil without files.
func (f *tlsFlags) read() (*tls.Config, error) { return server.TLS(f.cert, f.key, f.ca) }

func (f *queryFlags) add(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringSliceVar(&f.servers, "servers", nil, "addresses of all servers, as serve has them")
	flags.StringVar(&f.cluster, "cluster", "dev", "name of the system, as serve has it")
	f.tls.add(cmd)
	flags.BoolVar(&f.json, "json", false, "print an object in JSON")
}

// check reads the certificate, and tells what is wrong with the flags.
func (f *queryFlags) check(given *pflag.FlagSet) (err error) {
	given.Visit(func(f *pflag.Flag) {
		if value := strings.Trim(f.Value.String(), "[]"); value == "" || value[0] == '-' {
			err = fmt.Errorf("--%s has no value: is its variable set?", f.Name)
		}
	})
	if err != nil {
		return err
	}
	if len(f.servers) == 0 {
		return errors.New("--servers is missing: the addresses of all servers, by commas")
	}
	for i, a := range f.servers {
		f.servers[i] = strings.TrimSpace(a)
	}
	if f.secure, err = f.tls.read(); err != nil {
		return err
	}
	return errors.Join(link.CheckCluster(f.cluster), link.CheckServers(f.servers, f.secure))
}

// response is the answer of a server, or the reason why there is none.
type response struct {
	Server  int    `json:"server"`
	Address string `json:"address"`
	// State is ready, waiting, old, refused, mute or silent. A mute server takes the connection and
	// says nothing: it hangs, or is an old one that does not take part yet, or only one side uses TLS.
	State string `json:"state"`
	Error string `json:"error,omitempty"`
	*link.Status
}

// writeReasons says why servers tell no more, or are not ready.
func writeReasons(w io.Writer, all []response) {
	for _, a := range all {
		why := a.Error
		if a.Status != nil {
			why = a.Why
		}
		if why != "" {
			fmt.Fprintf(w, "server %d: %s\n", a.Server, why)
		}
	}
}

// queryTimeout is how long a server may take. A new server waits a second before it refuses.
const queryTimeout = 4 * time.Second

// query asks all servers at the same time.
func (f *queryFlags) query(ctx context.Context, question string) []response {
	var dialers []*link.Dialer
	for i, address := range f.servers {
		dialers = append(dialers, &link.Dialer{Number: i + 1, Address: address, TLS: f.secure})
	}
	statuses, errs := link.AskAll(ctx, dialers, f.cluster, question, queryTimeout)
	all := make([]response, len(dialers))
	for i, d := range dialers {
		all[i] = response{
			Server: d.Number, Address: d.Address, State: stateOf(statuses[i], errs[i]), Status: statuses[i],
		}
		if errs[i] != nil {
			all[i].Error = errs[i].Error()
		}
	}
	return all
}

func stateOf(st *link.Status, err error) string {
	var op *net.OpError
	switch {
	case errors.Is(err, link.ErrOld):
		return "old"
	case errors.Is(err, link.ErrRefused):
		return "refused"
	case errors.As(err, &op) && op.Op == "dial":
		return "silent"
	case err != nil:
		return "mute"
	case !st.Ready:
		return "waiting"
	}
	return "ready"
}
