package compat

// A Module is a Go module with packages that others import.
type Module struct {
	Dir      string // from the top of the repository
	Packages []Package
}

// A Package is what of a package is promised: all exported names, or only some.
type Package struct {
	Path string   // from the top of the module, "." for that itself
	Only []string // empty for all; with a type its methods, fields and constants
	Bare []string // types of which only the name is promised
}

// Offered is what others import.
func Offered() []Module {
	return []Module{{Dir: "txn", Packages: []Package{{Path: "."}}}, {Dir: ".", Packages: []Package{
		{Path: "core"},
		{Path: "fuzz"},
		{Path: "cmd"},
		{Path: "harness"},
		{Path: "harness/explore"},
		{Path: "checker/history"},
		{Path: "isolation"},
		{Path: "simtest"},
		// Guides, generated tests and the signatures of the packages above use these names.
		{
			Path: "checker", Bare: []string{"Monitor"},
			Only: []string{
				"Holds", "Milestone", "Milestones", "Property", "Txn", "Unknown", "Verdict", "Violated",
				"Violation",
			},
		},
		{Path: "checker/mc", Only: []string{"Finding", "Options", "Progress", "Stats", "Verdict"}},
		{Path: "core/bank", Only: []string{"Account", "Set", "Work"}},
		// docs/transactions/embedding.md uses these.
		{Path: "core/paxoscommit", Only: []string{"Protocol"}},
		{Path: "core/driver", Only: []string{"AppendMessage", "Node", "Output", "ParseMessage"}},
	}}}
}
