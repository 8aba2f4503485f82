// Package doubtscmd implements the doubts command.
package doubtscmd

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"os"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"paxoscommit/txn"
)

const help = `Shows which transactions over several databases are not over, and ends them.

  doubts --databases FILE                  list them; this changes nothing
  doubts --databases FILE finish [ID...]   finish these, or all, as a service does
  doubts --databases FILE retire NUMBER    give up a database that never comes back

FILE has a line for each database: the number that services give it, and its address.

  1 app:secret@tcp(10.0.0.5:3306)/
  2 postgres://app:secret@10.0.0.6/shop

finish asks you only if neither servers nor databases remember the outcome. Then it shows which
databases still hold the transaction. All of them end it as you say, or none does.

retire is for a database that no service has in its configuration any more. Its number must never
be given to another one.

Flags:
%s
Exit codes: 0 nothing is in doubt, or all is finished; 1 something is in doubt; 2 bad usage; 3 a
database has not answered, or is not in FILE, or no server has answered, so that is not known.
`

// Exit codes, as those of the command paxoscommit.
const (
	exitDone    = 0
	exitDoubts  = 1
	exitUsage   = 2
	exitUnknown = 3
)

// command is a call of this program.
type command struct {
	config                              txn.Config
	places                              []place
	json, commit, rollback, lostServers bool
	yes                                 bool
	gone                                int // the database that is being retired
	in                                  *bufio.Reader
	out, err                            io.Writer
}

func (c *command) run(ctx context.Context, args []string) int {
	words, err := c.read(ctx, args)
	if errors.Is(err, flag.ErrHelp) {
		return exitDone
	}
	code := exitUsage
	if err == nil {
		switch {
		case len(words) == 0:
			code, err = c.list(ctx)
		case words[0] == "finish":
			code, err = c.finish(ctx, words[1:])
		case words[0] == "retire" && len(words) == 2:
			code, err = c.retire(ctx, words[1])
		default:
			err = fmt.Errorf("%q: want no word, finish [ID...] or retire NUMBER", strings.Join(words, " "))
		}
	}
	if err != nil {
		for text := range strings.SplitSeq("\n"+err.Error(), "\ntxn: ") { // one for each database
			if words := strings.Fields(text); len(words) > 0 {
				fmt.Fprintln(c.err, "doubts:", strings.Join(words, " "))
			}
		}
	}
	return code
}

// read takes the flags, wherever they stand, and returns the other words.
func (c *command) read(ctx context.Context, args []string) (words []string, err error) {
	var servers, databases, cert, key, ca string
	flags := flag.NewFlagSet("doubts", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.StringVar(&databases, "databases", "", "file with the databases")
	flags.StringVar(&c.config.Cluster, "cluster", "dev", "name of the system, as services have it")
	flags.StringVar(&servers, "servers", "", "addresses of all servers, by commas, if there are any")
	flags.StringVar(&cert, "cert", "", "certificate to show to servers, in PEM")
	flags.StringVar(&key, "key", "", "its key, in PEM")
	flags.StringVar(&ca, "ca", "", "certificate of the authority, in PEM")
	flags.BoolVar(&c.json, "json", false, "print the list as an object in JSON")
	flags.BoolVar(&c.commit, "commit", false,
		"with finish: commit what nothing remembers, and do not ask")
	flags.BoolVar(&c.rollback, "rollback", false, "with finish: roll it back, and do not ask")
	flags.BoolVar(&c.lostServers, "lost-servers", false,
		"with finish: the servers of this cluster have lost their folders for ever")
	flags.BoolVar(&c.yes, "yes", false, "with retire: do not ask")
	for len(args) > 0 {
		if err = flags.Parse(args); err != nil {
			break
		}
		if args = flags.Args(); len(args) > 0 {
			words, args = append(words, args[0]), args[1:]
		}
	}
	if errors.Is(err, flag.ErrHelp) {
		var text strings.Builder
		flags.VisitAll(func(f *flag.Flag) { fmt.Fprintf(&text, "  --%-13s %s\n", f.Name, f.Usage) })
		fmt.Fprintf(c.out, help, text.String())
	}
	if err != nil {
		return nil, err
	}
	flags.Visit(func(f *flag.Flag) {
		value := f.Value.String()
		isNext := value == "finish" || value == "retire" // and has taken the place of the value
		if value == "" || value[0] == '-' || isNext && !slices.Contains(words, value) {
			err = fmt.Errorf("--%s has no value: is its variable set?", f.Name)
		}
	})
	if err != nil {
		return nil, err
	}
	if c.commit && c.rollback {
		return nil, errors.New("want --commit or --rollback, not both")
	}
	if c.lostServers && servers != "" {
		return nil, errors.New("want --servers or --lost-servers, not both")
	}
	if servers != "" {
		c.config.Servers = strings.Split(strings.ReplaceAll(servers, " ", ""), ",")
	}
	if c.config.TLS, err = txn.TLS(cert, key, ca); err != nil {
		return nil, err
	}
	if c.places, err = readPlaces(ctx, databases); err != nil {
		return nil, err
	}
	for _, p := range c.places {
		c.config.Databases = append(c.config.Databases, p.Database)
	}
	c.config.Log = slog.New(slog.NewTextHandler(c.err, &slog.HandlerOptions{Level: slog.LevelError}))
	return words, nil
}

// list prints what is in doubt.
func (c *command) list(ctx context.Context) (int, error) {
	list, err := txn.Doubts(ctx, c.config)
	if list == nil {
		return exitUsage, err
	}
	if c.json {
		object := map[string]any{"doubts": list}
		if err != nil {
			object["error"] = err.Error()
		}
		if err := json.NewEncoder(c.out).Encode(object); err != nil {
			return exitUnknown, err
		}
	} else if err := c.write(list, err == nil); err != nil {
		return exitUnknown, err
	}
	switch {
	case len(list) > 0:
		return exitDoubts, err
	case err != nil:
		return exitUnknown, err
	}
	return exitDone, nil
}

func (c *command) write(list []txn.Doubt, isAll bool) error {
	if len(list) == 0 {
		if isAll {
			_, err := fmt.Fprintln(c.out, "nothing is in doubt")
			return err
		}
		return nil
	}
	w := tabwriter.NewWriter(c.out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "transaction\tage\toutcome\tdatabases\tprepared in\tnext")
	for _, d := range list {
		fmt.Fprintf(w, "%s\t%v\t%s\t%s\t%s\t%s\n", d.ID, time.Duration(d.Seconds)*time.Second, d.Outcome,
			joined(d.Databases), joined(d.Prepared), d.Next)
	}
	return w.Flush()
}

func joined(numbers []int) string {
	if len(numbers) == 0 {
		return "-"
	}
	return strings.ReplaceAll(strings.Trim(fmt.Sprint(numbers), "[]"), " ", ",")
}

// has tells whether a database takes part in a transaction.
func has(d txn.Doubt, number int) bool { return slices.Contains(d.Databases, number) }

// Run executes the command line args, and returns the exit code.
func Run(ctx context.Context, args []string) int {
	c := command{in: bufio.NewReader(os.Stdin), out: os.Stdout, err: os.Stderr}
	return c.run(ctx, args)
}
