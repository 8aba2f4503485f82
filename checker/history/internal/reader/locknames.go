package reader

// lockNames detects a file that may have both blocking locks and try-locks. A blocking lock has no
// answer when it succeeds. If its blank counted as a refusal, two holders would pass.
type lockNames struct {
	first string // The name of the first acquire.
	// mayDiffer means that acquires have several names, such as lock and trylock, or that --map may
	// have merged several.
	mayDiffer bool
}

// note adds a row of the operation f.
func (n *lockNames) note(r *row, f string) {
	if f != "acquire" || n.mayDiffer {
		return
	}
	switch c := r.find(roleF); {
	case isBlank(c.value): // A completion need not repeat its operation.
	case n.first != "":
		n.mayDiffer = string(c.value) != n.first
	default:
		n.first = string(c.value)
		for _, meaning := range c.meanings {
			n.mayDiffer = n.mayDiffer || operationName(meaning) == "acquire"
		}
	}
}
