package simcmd

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"paxoscommit/fuzz"
	"paxoscommit/internal/cli"

	"github.com/spf13/cobra"
)

func newMergeCommand(known Protocols) *cobra.Command {
	var mutant MutantFlags
	var asJSON bool
	var save string
	cmd := &cobra.Command{
		Use:   "merge FILE...",
		Short: "Merge the results of a fuzzing campaign that ran in parts",
		Example: "  paxoscommit fuzz --runs 1000 --part 0/2 > part-0.json\n" +
			"  paxoscommit fuzz --runs 1000 --part 1/2 > part-1.json\n" +
			"  paxoscommit merge part-0.json part-1.json",
		Args: cli.Args("a FILE or more", 1, math.MaxInt),
		RunE: mutant.Wrap(func(cmd *cobra.Command, files []string) error {
			if err := checkSavable(save); err != nil {
				return err
			}
			parts, unread, err := readParts(files, cmd.InOrStdin())
			if err != nil {
				return err
			}
			for _, why := range unread {
				fmt.Fprintf(cmd.ErrOrStderr(), "%s: %v\n", cmd.Root().Name(), why)
			}
			f, err := known.campaignOf(parts, mutant.ID)
			if err != nil {
				return err
			}
			f.json, f.save = asJSON, save
			f.mutant.program = mutant.program
			return guarded(&f.campaign.Alive, func() error {
				result, err := f.merge(parts)
				if err != nil {
					return err
				}
				return result.finish(cmd.OutOrStdout(), cmd.ErrOrStderr(), nil)
			})
		}),
	}
	cmd.Flags().BoolVar(&asJSON, "json", false, "print one JSON object, as fuzz --json does")
	cmd.Flags().StringVar(&save, "save", "", "file for the schedule of a violation, as for fuzz")
	mutant.Add(cmd)
	return cmd
}

// campaignOf returns the flags of the campaign that the parts share. It fails if a part differs
// from the first in its campaign or its program version.
func (known Protocols) campaignOf(parts []*partReport, mutantID string) (*fuzzFlags, error) {
	for _, p := range parts {
		if p.Program != parts[0].Program {
			return nil, fmt.Errorf("part %s was run by another version than part %s: %s, and %s", p.Part,
				parts[0].Part, p.Program, parts[0].Program)
		}
		if !slices.Equal(p.Flags, parts[0].Flags) {
			return nil, fmt.Errorf("part %s belongs to another campaign than part %s: %q, not %q", p.Part,
				parts[0].Part, p.Flags, parts[0].Flags)
		}
	}
	f := &fuzzFlags{known: known}
	cmd := f.command()
	if err := cmd.ParseFlags(parts[0].Flags); err != nil {
		return nil, err
	}
	if f.mutant.ID != mutantID {
		return nil, fmt.Errorf("--mutant must be that of the parts, %q, not %q", f.mutant.ID,
			mutantID)
	}
	return f, f.complete(cmd)
}

// merge returns the result that a single machine would have produced.
func (f *fuzzFlags) merge(lines []*partReport) (*fuzzResult, error) {
	parts := map[uint64]*partReport{}
	for _, p := range lines {
		var part campaignPart
		if err := part.Set(p.Part); err != nil || f.part.n != 0 && f.part.n != part.n {
			return nil, fmt.Errorf("part %s is not one of %d parts", p.Part, f.part.n)
		}
		f.part.n = part.n
		_, runs := part.bounds(&f.campaign)
		if r := &p.Report; (p.Failed != nil) != (r.Violations > 0) ||
			p.Ended && p.Failed == nil && r.Runs != runs {
			return nil, p.damaged()
		}
		switch old := parts[part.k]; {
		case old == nil || !old.Ended && (p.Ended || p.Failed != nil): // never lose a failure
			parts[part.k] = p
		case p.Ended && p.Report.Digest != old.Report.Digest:
			return nil, fmt.Errorf("part %s ran twice, with digests %016x and %016x", p.Part,
				old.Report.Digest, p.Report.Digest)
		}
	}
	c, missing := &f.campaign, []string(nil)
	sum := &fuzz.Report{Seed: c.Seed, First: c.First, Vacuous: c.CheckDeaths()}
	var failed *uint64
	for k := uint64(0); k < f.part.n && (c.KeepGoing || failed == nil); k++ {
		p := parts[k]
		if p == nil || !p.Ended {
			missing = append(missing, strconv.FormatUint(k, 10))
		}
		if p != nil {
			sum.Add(&p.Report)
			failed = cmp.Or(failed, p.Failed)
		}
	}
	result := &fuzzResult{flags: f, report: sum, uncounted: !lines[0].HasInjected}
	if sum.HasDigest = missing == nil; !sum.HasDigest {
		sum.Digest = 0
		result.unfinished = fmt.Errorf("of %d parts these are missing or were interrupted: %s",
			f.part.n, strings.Join(missing, ","))
	}
	if failed == nil {
		return result, nil
	}
	own, err := buildID()
	if err == nil && lines[0].Program != own {
		err = fmt.Errorf("run %d violated a property: merge with the version that ran it: %s",
			*failed, lines[0].Program)
	}
	if err != nil {
		return nil, cli.Exit(cli.ExitViolated, err)
	}
	again := fuzz.Campaign{Options: c.Options, First: *failed, Runs: 1, Workers: 1}
	r, err := again.Run(context.Background())
	if err == nil && r.Failure == nil {
		err = fmt.Errorf("run %d does not reproduce", *failed)
	}
	if err != nil {
		return nil, cli.Exit(cli.ExitViolated, err)
	}
	sum.Failure = r.Failure
	return result, nil
}
