package protocol

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"sync"

	"paxoscommit/core"
	"paxoscommit/protocol/internal/derive"
)

// definition is a validated Role.
type definition struct {
	kind              core.RoleKind
	perTx, perProcess prototype
}

// prototype is an initial state, or the zero value if there is none.
type prototype struct {
	initial Handler
	plan    *derive.Plan
}

// prototype returns the initial state for a transaction ID.
func (d *definition) prototype(id core.TxID) *prototype {
	if id == (core.TxID{}) {
		return &d.perProcess
	}
	return &d.perTx
}

// define validates a role and adds it to the definitions.
func (m *machine) define(r Role) (err error) {
	switch kinds := core.PlacedKinds(); {
	case r.Kind == core.Resource || !slices.Contains(kinds[:], r.Kind):
		return errors.New("Role.Kind must be core.RM, TM, Acceptor, Leader or Registrar")
	case m.definition(r.Kind) != nil:
		return fmt.Errorf("two roles have the kind %v", core.KindsOf(r.Kind))
	}
	d := definition{kind: r.Kind}
	if d.perTx, err = newPrototype(r.PerTx); err != nil {
		return fmt.Errorf("PerTx of %v: %w", core.KindsOf(r.Kind), err)
	}
	if r.PerProcess != nil {
		if d.perProcess, err = newPrototype(r.PerProcess); err != nil {
			return fmt.Errorf("PerProcess of %v: %w", core.KindsOf(r.Kind), err)
		}
	}
	m.definitions = append(m.definitions, d)
	return nil
}

// definition returns the definition of a kind, or nil.
func (m *machine) definition(kind core.RoleKind) *definition {
	for i := range m.definitions {
		if m.definitions[i].kind == kind {
			return &m.definitions[i]
		}
	}
	return nil
}

// defines reports whether a role of m has a state of type H.
func defines[H Handler](m *machine) bool {
	return slices.ContainsFunc(m.definitions, func(d definition) bool {
		_, perTx := d.perTx.initial.(H)
		_, perProcess := d.perProcess.initial.(H)
		return perTx || perProcess
	})
}

// plans caches the plan of each valid handler type, because the model checker creates a machine for
// each local state.
var plans sync.Map

func newPrototype(h Handler) (prototype, error) {
	v := reflect.ValueOf(h)
	if v.Kind() != reflect.Pointer || v.Elem().Kind() != reflect.Struct {
		return prototype{}, fmt.Errorf("got %#v, want a pointer to a struct", h)
	}
	if plan, ok := plans.Load(v.Type()); ok {
		return prototype{h, plan.(*derive.Plan)}, nil
	}
	plan, err := derive.For(v.Type().Elem())
	if err == nil {
		err = checkMethods(v.Type())
	}
	if err != nil {
		return prototype{}, err
	}
	plans.Store(v.Type(), plan)
	return prototype{h, plan}, nil
}

// checkMethods rejects the mistakes in a handler's methods that the compiler accepts.
func checkMethods(handler reflect.Type) error {
	state, restarter := handler.Elem(), reflect.TypeFor[Restarter]()
	if _, ok := handler.MethodByName("OnRestart"); ok && !handler.Implements(restarter) {
		return fmt.Errorf("%v.OnRestart would never be called: want OnRestart(*protocol.Tx)", state)
	}
	if handler.Implements(reflect.TypeFor[interface{ Invariant([]core.Machine) error }]()) {
		return fmt.Errorf("%v.Invariant would never be called: declare it on the protocol", state)
	}
	for i := range restarter.NumMethod() {
		if m, ok := state.MethodByName(restarter.Method(i).Name); ok && state.Size() > 0 {
			return fmt.Errorf("%v.%s would update a copy of the state: give it a pointer receiver",
				state, m.Name)
		}
	}
	return nil
}
