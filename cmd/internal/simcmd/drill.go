package simcmd

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"

	"paxoscommit/cmd/internal/drill"
	"paxoscommit/cmd/internal/output"
	"paxoscommit/core"
	"paxoscommit/harness"
	"paxoscommit/internal/cli"

	"github.com/spf13/cobra"
)

// variant is a protocol with the options that make it what it is called.
type variant struct {
	name     string
	option   string // that is on; empty if none
	protocol core.Protocol
	options  uint32
}

// variants returns the protocols, and the options of theirs that change which process decides.
func (known Protocols) variants() []variant {
	var all []variant
	for _, p := range known {
		all = append(all, variant{name: p.Name(), protocol: p})
		if i := slices.Index(p.Options(), "cooperative"); i >= 0 {
			all = append(all, variant{p.Name() + ", cooperative", "cooperative", p, 1 << i})
		}
	}
	return all
}

// drillFlags are the flags of the sub-command.
type drillFlags struct {
	known          Protocols
	protocol, save string
	svg            string
	json           bool
}

func newDrillCommand(known Protocols) *cobra.Command {
	f := drillFlags{known: known}
	var list strings.Builder
	names := []string{"matrix"}
	for i, s := range drill.Scenarios() {
		fmt.Fprintf(&list, "  %d  %s\n", i+1, s.Title)
		names = append(names, strconv.Itoa(i+1)+"\t"+s.Title)
	}
	cmd := &cobra.Command{
		Use:     "drill [1|2|3|4|5|matrix]",
		Short:   "Let one failure happen, and see which databases commit, abort, block or split",
		Long:    strings.Replace(cli.Help(helpFiles, "drill"), "{drills}\n", list.String(), 1),
		Example: "  paxoscommit drill 3\n  paxoscommit drill matrix --protocol 2pc",
		Args:    cli.Args("one argument or none", 0, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			out := bufio.NewWriter(cmd.OutOrStdout())
			err := f.run(out, cmd.ErrOrStderr(), args)
			return cmp.Or(err, out.Flush())
		},
	}
	cmd.ValidArgsFunction = cli.OneOf(names...).Arg
	set := cmd.Flags()
	set.StringVar(&f.protocol, "protocol", "", "of the matrix, only this: "+
		known.Names(", "))
	set.StringVar(&f.save, "save", "", "directory for the schedules behind the answers")
	set.BoolVar(&f.json, "json", false, "print one JSON object an answer")
	set.StringVar(&f.svg, "svg", "",
		"of the matrix of 2pc, 3pc and paxos-commit, or of --protocol: draw in this\n"+
			"file when a process may fail")
	return cmd
}

func (f *drillFlags) run(out, notes io.Writer, args []string) error {
	chosen, err := f.known.only(f.protocol)
	if err != nil {
		return err
	}
	if err := output.MakeDir(f.save); err != nil {
		return err
	}
	if f.svg != "" {
		if len(args) != 1 || args[0] != "matrix" {
			return errors.New("--svg is for drill matrix")
		}
		if err := output.CheckWritable(f.svg); err != nil {
			return err
		}
		if f.protocol != "" {
			return f.writeSVG(notes, f.svg, []string{f.protocol})
		}
		return f.writeSVG(notes, f.svg, []string{"2pc", "3pc", "paxos-commit"})
	}
	w := &drillWriter{flags: f, out: out, text: out, notes: notes}
	if f.json {
		w.text = io.Discard
	}
	if len(args) == 0 && f.protocol != "" { // only the matrix is of one protocol
		return w.matrix(chosen)
	}
	all := len(args) == 0
	for i := range drill.Scenarios() {
		if all || args[0] == strconv.Itoa(i+1) {
			if err := w.scenario(i, !all); err != nil || !all {
				return err
			}
		}
	}
	if all || args[0] == "matrix" {
		return w.matrix(chosen)
	}
	return fmt.Errorf("no drill is called %q: want 1 to %d, or matrix", args[0],
		len(drill.Scenarios()))
}

// drillWriter tells what drills have led to.
type drillWriter struct {
	flags *drillFlags
	out   io.Writer
	text  io.Writer // out, or io.Discard under --json
	notes io.Writer
}

// drillRow is one result as JSON has it.
type drillRow struct {
	Drill    string   `json:"drill"`
	Protocol string   `json:"protocol"`
	Option   string   `json:"option,omitempty"`
	Failure  string   `json:"failure"`
	Before   string   `json:"before"`
	RMs      []string `json:"rms"`
	Far      string   `json:"far,omitempty"`
	Splits   bool     `json:"splits"`
	Schedule string   `json:"schedule,omitempty"`
}

// scenario runs a scenario with each of its rule sets, and with steps tells all that happened.
func (w *drillWriter) scenario(i int, steps bool) error {
	if steps && w.flags.protocol != "" {
		return fmt.Errorf("--protocol is for the matrix: drill %d has its own", i+1)
	}
	s := drill.Scenarios()[i]
	fmt.Fprintf(w.text, "%d. %s\n   %s\n", i+1, s.Title, s.Happens)
	for _, v := range w.flags.known.variants() {
		if !strings.HasPrefix(v.name, s.Protocol) &&
			!strings.HasPrefix(v.name, "faster-"+s.Protocol) {
			continue
		}
		cfg, err := v.config(s.Sizes)
		if err != nil {
			return err
		}
		r, err := runDrill(cfg, s.When, s.Failure(cfg))
		if err != nil {
			return fmt.Errorf("%s: %w", v.name, err)
		}
		if err := w.record(strconv.Itoa(i+1), v, s.Happens, r); err != nil {
			return err
		}
		fmt.Fprintf(w.text, "   %-22s %s\n", v.name, describe(r))
		if steps {
			w.steps(r)
		}
	}
	if steps {
		fmt.Fprintf(w.text, "   why: %s\n", s.Why)
	}
	fmt.Fprintln(w.text)
	return nil
}

// config returns the world in which a rule set is drilled.
func (s *variant) config(sizes core.Sizes) (*harness.Config, error) {
	cfg, err := drill.NewConfig(s.protocol, sizes)
	if err != nil {
		return nil, err
	}
	cfg.Layout.Options = s.options
	return cfg, cfg.Validate()
}

// steps tells what happened, except on disks, up to the last decision. Its numbers are those of
// replay --step.
func (w *drillWriter) steps(r *drill.Result) {
	for i, l := range r.Schedule.Actions {
		if i == r.Told() {
			fmt.Fprintf(w.text, "          %d more, and no process decides anything\n",
				len(r.Schedule.Actions)-i)
			return
		}
		if l.Action.Type != harness.Sync {
			fmt.Fprintf(w.text, "     %3d  %v%s\n", i, l.Action, rolesOf(r, l.Action.Node))
		}
	}
}

// rolesOf lists the roles of a node in brackets, or nothing for node 0.
func rolesOf(r *drill.Result, n core.NodeID) string {
	if n == 0 {
		return ""
	}
	names := strings.Trim(fmt.Sprint(r.Schedule.Config.Layout.RolesOf(n)), "[]")
	return " (" + strings.ReplaceAll(names, " ", ", ") + ")"
}

// record saves the schedule of a result, and writes the result as JSON, if the flags say so.
func (w *drillWriter) record(name string, v variant, failure string, r *drill.Result) error {
	a := drillRow{
		Drill: name, Protocol: v.protocol.Name(), Option: v.option, Failure: failure,
		Before: nextMessage(r), Splits: r.Splits(),
	}
	for _, s := range r.RMs {
		a.RMs = append(a.RMs, s.String())
	}
	if r.Far != 0 {
		a.Far = r.Far.String()
	}
	if w.flags.save != "" {
		base := strings.NewReplacer(", ", "-", " ", "-").Replace(name + "-" + v.name)
		a.Schedule = filepath.Join(w.flags.save, base+".schedule")
		if err := saveNoting(w.notes, a.Schedule, r.Schedule); err != nil {
			return err
		}
	}
	if !w.flags.json {
		return nil
	}
	return cli.WriteJSON(w.out, a)
}

func nextMessage(r *drill.Result) string {
	if r.Next == nil {
		return "the end"
	}
	return fmt.Sprintf("%v->%v %v", r.Next.From, r.Next.To, r.Next.Type)
}

// describe says what becomes of every process in a few words.
func describe(r *drill.Result) string {
	text := describeSide(r, false)
	if r.Far != 0 {
		text += " | " + describeSide(r, true)
	}
	if r.Splits() {
		text += "  SPLIT"
	}
	return text
}

func describeSide(r *drill.Result, far bool) string {
	if state, same := r.Of(far); same && state != drill.NoState {
		return state.String()
	}
	var list []string
	for i, s := range r.RMs {
		if s != drill.Dead && r.Far.Has(uint8(i+1)) == far {
			list = append(list, fmt.Sprintf("rm%d %v", i+1, s))
		}
	}
	return strings.Join(list, ", ")
}

// matrix takes every rule set through every step of a commit of two resource managers.
func (w *drillWriter) matrix(of Protocols) error {
	for _, v := range of.variants() {
		dies, all, err := v.failurePoints()
		if err != nil {
			return err
		}
		t := tabwriter.NewWriter(w.text, 0, 0, 2, ' ', 0)
		fmt.Fprintf(t, "%s, before\t%s dies\trm2 is cut off\n", v.name,
			strings.Replace(dies, "coordinator", "the coordinator", 1))
		for i, m := range all {
			for k, failure := range [...]string{dies + "-dies", "rm2-cut-off"} {
				name := fmt.Sprintf("matrix-%s-%02d", failure, i)
				if err := w.record(name, v, failure, m[k]); err != nil {
					return err
				}
			}
			fmt.Fprintf(t, "  %s\t%s\t%s\n", nextMessage(m[0]), describe(m[0]), describe(m[1]))
		}
		fmt.Fprintln(t)
		if err := t.Flush(); err != nil {
			return err
		}
	}
	return nil
}

// matrixSizes are those of the matrix, within the limits of each protocol.
var matrixSizes = core.Sizes{RMs: 2, Acceptors: 3, Leaders: 2, Replicas: 3}

// A failurePoint is what two failures before a message lead to: the coordinator dies, or rm2 is cut off.
type failurePoint [2]*drill.Result

// failurePoints returns a moment for each message of a commit, and one for its end. It also names the
// process that dies. In a protocol without a coordinator that is a resource manager.
func (s *variant) failurePoints() (dies string, all []failurePoint, err error) {
	cfg, err := s.config(matrixSizes)
	if err != nil {
		return "", nil, err
	}
	dies = "coordinator"
	if cfg.Layout.Coordinators() == 0 {
		rm := drill.CoordinatorDies(cfg).Die[0]
		rm.Replica = 0
		dies = rm.String()
	}
	for ended := false; !ended; {
		var m failurePoint
		for k, f := range [...]drill.Failure{drill.CoordinatorDies(cfg), drill.RM2CutOff(cfg)} {
			if m[k], err = runDrill(cfg, drill.Before(len(all)), f); err != nil {
				return "", nil, err
			}
		}
		all, ended = append(all, m), m[0].Next == nil
	}
	return dies, all, nil
}

// runDrill is drill.Run, but it ends if a machine hangs.
func runDrill(c *harness.Config, when drill.When, f drill.Failure) (*drill.Result, error) {
	return guard(&c.Alive, func() (*drill.Result, error) { return drill.Run(c, when, f) })
}
