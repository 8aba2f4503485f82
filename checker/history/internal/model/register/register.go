// Package register has the models register and write-once. It prunes a long history of registers
// while that is read.
package register

import (
	"paxoscommit/checker/history/internal/events"
	"paxoscommit/checker/history/internal/model"
	"paxoscommit/checker/history/internal/reader"
	"paxoscommit/checker/history/internal/search"
)

// Spec is the model register.
var Spec = model.Spec{
	Name: "register", Operations: []string{"read", "write", "cas", "append", "delete"},
	Holds: model.Documents, Keyed: true, Opens: `0, or "a" with its quotes`,
	Methods: &model.Methods{
		Program: translateAndNote, Prune: prune, Loaded: findUnwrittenInRegisters,
		WithoutUnwritten: withoutUnwritten, LacksWrites: lacksPrunedWrites,
	},
}

func translateAndNote(l *model.Loader, invoke, result *events.Event) (search.Program, error) {
	program, err := translate(l, invoke, result)
	if err == nil {
		noteFailedWrite(l, l.Current, program)
	}
	return program, err
}

// translate translates operations on registers, one for each key. Values are any JSON values. A
// register starts as null, unless its initial value is given or inferred.
//
//	open  v          first line only, of type ok, without an invocation
//	read  null       ok: the value, or null; for nil in Jepsen's files see readNil
//	write v          ok: took effect
//	cas   [old,new]  ok: held old and now holds new; ok with false: did not hold old
//	append v         ok: the string v was appended
//	delete null      ok: now holds null, as after write null
func translate(l *model.Loader, invoke, result *events.Event) (search.Program, error) {
	cell := l.Cell(invoke.Key)
	switch invoke.F {
	case "read":
		if err := model.NoArgument(invoke, result); err != nil || result == nil {
			return nil, err
		}
		if string(result.Value) == "null" || result.Value == nil && l.Form == reader.FormJepsen {
			if readNil(l, cell) {
				return nil, nil
			}
			result.Value = events.Null()
		}
		v, ok := l.Document(result.Value)
		l.SawEmpty = l.SawEmpty || v == search.EmptyText
		if result.Value == nil {
			return nil, events.Errorf(result.Line, `this read has no "value": add what it saw, or null, `+
				"or pass --field result=COLUMN")
		} else if !ok || result.Value[0] == '[' && l.KeyUse.SplitLine > 0 && !l.Current.Keyed {
			return nil, events.Errorf(result.Line, "this read returned a list, but the value of line %d "+
				`was taken for [key value]: %s`, l.KeyUse.SplitLine, model.PairRemedy(l.Model))
		}
		return search.Program{search.Expect.On(cell, v)}, nil
	case "delete": // Its result may be the old value, a count or a flag. See model/replies.go.
		l.SawDelete = true
		return search.Program{search.Assign.On(cell, search.Unset)}, nil
	case "append":
		text, ok := events.Unquote(invoke.Value)
		if !ok {
			return nil, events.Errorf(invoke.Line, "value of append must be a string")
		}
		return search.AppendText(cell, text), model.CheckEchoedValue(invoke, result)
	case "write":
		v, ok := l.Document(invoke.Value)
		if !ok {
			return nil, events.Errorf(invoke.Line, `this write has no "value": add what it wrote, or `+
				"pass --field value=COLUMN")
		}
		return search.Program{search.Assign.On(cell, v)}, model.CheckEchoedValue(invoke, result)
	default: // cas
		old, next := model.CasPair(invoke)
		before, ok1 := l.Document(old)
		after, ok2 := l.Document(next)
		if !ok1 || !ok2 || after == search.Unset {
			return nil, events.Errorf(invoke.Line, "value of cas must be [old,new], where new is not "+
				"null: add what is missing, or pass --field old=COLUMN")
		}
		if result != nil && string(result.Value) == "false" {
			return search.Program{search.Differ.On(cell, before)}, nil
		} else if result != nil && string(result.Value) == "true" {
			result = nil
		}
		return model.CasProgram(cell, before, after), model.CheckEchoedValue(invoke, result)
	}
}

// readNil records a register read that returned nil, and reports whether to ignore it. Unless the
// options select a meaning, such reads in a Jepsen history are kept for a second check.
func readNil(l *model.Loader, cell int32) bool {
	if !l.IgnoresNil() {
		l.SawNull = true
		return false
	}
	l.UnknownReads++
	if l.Options.Nil == "" && !l.NilViolates && !l.Discarding {
		l.NilReads = append(l.NilReads, search.Operation{
			Span: l.Current.Span(), ID: l.Current.ID,
			Program: search.Program{search.Expect.On(cell, search.Unset)},
		})
	}
	return true
}
