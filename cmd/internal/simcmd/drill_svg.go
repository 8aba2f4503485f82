package simcmd

import (
	"io"

	"paxoscommit/cmd/internal/drill"
	"paxoscommit/cmd/internal/output"
	"paxoscommit/cmd/internal/show"
	"paxoscommit/core"
)

// writeSVG draws one transaction of several protocols side by side, shaded with the effect of a
// failure of each process at each step.
func (f *drillFlags) writeSVG(notes io.Writer, file string, names []string) error {
	var panels []show.Panel
	for _, name := range names {
		p, err := f.known.Find(name)
		if err != nil {
			return err
		}
		v := variant{name: name, protocol: p}
		cfg, err := v.config(matrixSizes)
		if err != nil {
			return err
		}
		r, err := runDrill(cfg, drill.AtEnd, drill.Failure{})
		if err != nil {
			return err
		}
		for i, failure := range []show.Failure{show.Dies, show.CutOff} {
			run := show.New(r.Schedule, core.TxID{})
			run.WhatIf(failure, 0, len(run.Rows))
			panels = append(panels, show.Panel{
				Title: []string{name, ""}[i], Run: run,
				About: []string{"if it crashes", "if it is partitioned"}[i], // a panel is narrow
			})
		}
	}
	text := show.SideBySide("When a process may fail", panels)
	return output.WriteFile(notes, file, []byte(text))
}
