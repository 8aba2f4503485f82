package admission

import "paxoscommit/core"

// contractProtocol wraps a protocol so that its machines are checked against the contract. It
// forwards the optional methods that determine which inputs a machine gets.
type contractProtocol struct {
	core.Protocol
	invalidInputs bool // see CheckStrictly
	isDerived     bool
	repeated      int   // inputs that contractMachine.repeat has tried
	breach        error // the first breach by any machine
	observed      map[core.Layout]observations
	scratch       [1024]byte // for keys
}

// Unwrap returns the wrapped protocol.
func (p *contractProtocol) Unwrap() core.Protocol { return p.Protocol }

// New returns a contractMachine.
func (p *contractProtocol) New() core.Machine {
	return &contractMachine{Machine: p.Protocol.New(), copy: p.Protocol.New(), protocol: p}
}

// Keeps implements core.Keeper.
func (p *contractProtocol) Keeps() int {
	if k, ok := p.Protocol.(core.Keeper); ok {
		return k.Keeps()
	}
	return 0
}

// Inherit implements core.Heir.
func (p *contractProtocol) Inherit(l *core.Layout, to core.Role, of []core.Machine) []core.Message {
	heir, ok := p.Protocol.(core.Heir)
	if !ok {
		return nil
	}
	unwrapped := make([]core.Machine, len(of))
	for i, m := range of {
		unwrapped[i] = m.(*contractMachine).Machine
	}
	return heir.Inherit(l, to, unwrapped)
}

// withMarkers returns p as a core.Questioned if the wrapped protocol is one.
func (p *contractProtocol) withMarkers() core.Protocol {
	if _, ok := p.Protocol.(core.Questioned); ok {
		return questioned{p}
	}
	return p
}

type questioned struct{ *contractProtocol }

func (questioned) Questioned() {}
