package specs

import (
	"embed"
	"encoding/json"
	"fmt"
)

// Files are the TLA+ modules, their models, the proof, and counts.json.
//
//go:embed *.tla *.cfg *.smt2 counts.json
var Files embed.FS

// A Count is the expected result of model checking a configuration, by TLC's conventions: an
// initial state counts as generated, a step has one successor per witness, and initial states have
// depth 1.
type Count struct {
	Config
	Distinct  uint64 `json:"distinct"`
	Generated uint64 `json:"generated"`
	Depth     int    `json:"depth"`
	Source    string `json:"source"` // a key of "sources" in counts.json
}

// A Reach is a reachable state, with a TLC model that claims the opposite and must fail.
type Reach struct {
	Config
	CFG      string `json:"cfg"`
	Property string `json:"property"` // of kind Sometimes in the Go model
	States   int    `json:"states"`   // on the shortest path to it, with the initial state
}

// Golden is counts.json.
type Golden struct {
	Counts []Count `json:"counts"`
	Reach  []Reach `json:"reach"`
}

// ReadGolden reads counts.json.
func ReadGolden() (Golden, error) {
	var g Golden
	text, err := Files.ReadFile("counts.json")
	if err != nil {
		return g, fmt.Errorf("specs: %w", err)
	}
	if err := json.Unmarshal(text, &g); err != nil {
		return g, fmt.Errorf("specs: counts.json: %w", err)
	}
	return g, nil
}
