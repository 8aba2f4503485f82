package reader

import (
	"slices"
	"strings"

	"paxoscommit/checker/history/internal/events"
)

// A column that --field does not name gets its role in three steps, each for the whole file:
// inferRole looks at its name, inferFromValues at its values if the name fits two roles, and
// resolve at the other columns of its rows.

// inferRole sets the role of a new column from its name and from the object around it.
func (s *schema) inferRole(c *column, name string) {
	if c.parent == &s.attributes {
		name = attributeName(name)
	}
	c.role, c.unit = roleOf(name)
	c.hint = hintOf(name)
	switch word := normalize(name); {
	case word == firstWord(roleNames[c.role]):
		c.rank = 2
	case word == "op" || word == "client":
		c.rank = 1
	case word == "threadname":
		c.rank = -1
	case c.unit > 0: // The finer unit wins.
		c.rank = -len(formatInt(c.unit))
	}
	nested := c.parent != &s.json && c.parent != &s.edn
	switch {
	case c.parent == &s.edn && (c.rank < 2 || c.role > roleRebalance): // Jepsen's names are fixed.
		c.role, c.hint = roleNone, hintNone
	case c.role == roleTime && c.unit > 0, // Only --field gives a time a unit.
		nested && c.role.isTime(), // What a server measured is shorter than what its client saw.
		nested && c.parent != &s.attributes && c.parent.role == roleNone:
		c.role = roleNone
	case c.parent.role == roleInput && c.role == roleType:
		c.role, c.rank = roleF, -10
	case c.parent.role == roleInput:
		c.rank += 20
	case c.parent.role == roleOutput && c.role == roleValue:
		c.role = roleResult
	case c.parent.role == roleOutput:
		c.rank -= 20
	}
}

// resolve leaves each role with one column of a row. The loser has no role in any row.
func (s *schema) resolve(r *row) error {
	var holder [numRoles]*column
	used := 0
	for _, c := range r.cells {
		if c.role == roleTimeout && !c.explicit && outcomeOfFlag(c.value) == unrecognized { // A setting.
			c.role = roleNone
		}
		if c.role == roleNone {
			continue
		}
		rival := holder[c.role]
		switch used++; {
		case used > maxUsedCells:
			return r.errorf("more than %d fields of this row have a role: remove some", maxUsedCells)
		case rival == nil, c.role >= roleInput, c.role == roleKey && s.keyParts > 1:
			holder[c.role] = c.column
		case strings.EqualFold(rival.name, c.name):
			return r.errorf("field %q twice", firstWord(roleNames[c.role]))
		case outranks(c.column, rival):
			rival.role, holder[c.role] = roleNone, c.column
		case outranks(rival, c.column), c.role == rolePath:
			c.role = roleNone
		default:
			return r.errorf("fields %v and %v could both be the %v: pass %s or %s", rival, c.column, c.role,
				rival.as(c.role.String()), c.as(c.role.String()))
		}
	}
	return nil
}

// outranks reports whether a keeps a role that b also has. Two durations may measure different
// things, so only JMeter's pair is decided: its latency is the time to the first byte.
func outranks(a, b *column) bool {
	if a.role == roleDuration {
		return strings.EqualFold(a.name, "elapsed") && strings.EqualFold(b.name, "latency")
	}
	return a.rank > b.rank
}

// dropRecordRoles takes the role from columns of an event that only a record has a use for.
func dropRecordRoles(r *row) {
	for _, c := range r.cells {
		if !c.explicit && (c.role >= roleAmount && c.role <= roleInput || c.parent.parent != nil) {
			c.role = roleNone
		}
	}
}

// dropRedundant takes the role from columns of a record that others make unnecessary.
func dropRedundant(r *row) {
	start, end := r.find(roleStart).column != nil, r.find(roleEnd).column
	key := r.find(roleKey).column != nil
	for _, c := range r.cells {
		redundant := c.role == roleTime && (start || end != nil) || c.role == rolePath && key ||
			c.role == roleDuration && start && end != nil
		if redundant && !c.explicit {
			c.role = roleNone
		} else if redundant && c.role == roleDuration && !end.explicit {
			end.role = roleNone
		}
	}
}

// inferFromValues decides the roles of a file of records.
func (s *schema) inferFromValues(rows []row) error {
	hasOutcome := map[*column]bool{} // By column with the role type.
	for i := range rows {
		dropRedundant(&rows[i])
		for _, c := range rows[i].cells {
			if c.role != roleType {
				continue
			}
			if eventTypes.of(events.Unquoted(c.value)) == events.Invoke {
				return rows[i].errorf(mixedForms)
			}
			hasOutcome[c.column] = hasOutcome[c.column] || c.value[0] == '"' && isOutcome(c.value)
		}
	}
	hasF := slices.ContainsFunc(s.columns, func(c *column) bool { return c.role == roleF })
	for c, isStatus := range hasOutcome { // The type of a record is its status or its operation.
		switch {
		case isStatus:
			c.role = roleStatus
		case hasF:
			c.role = roleNone
		default:
			c.role = roleF
		}
	}
	for i := range rows {
		if err := s.resolve(&rows[i]); err != nil {
			return err
		}
	}
	inferResults(rows)
	return nil
}

// inferResults decides whether a result column has what reads returned, or how they ended. It is a
// status if no read has anything but an outcome in it, and if writes have outcomes in it too or
// reads have their values in another column. An outcome that some operation wrote is a value.
func inferResults(rows []row) {
	evidence, returned := map[*column]bool{}, map[*column]map[string]bool{}
	for i := range rows {
		r := &rows[i]
		for _, c := range r.cells {
			if c.role != roleResult && c.role != roleOutput || c.explicit {
				continue
			}
			f := operationName(events.Unquoted(r.get(roleF)))
			returnsValue, said := isRead(f) || isQuery(f), isOutcome(c.value)
			if !returnsValue && said || isRead(f) && !events.IsZero(r.get(roleValue)) || f == "txn" && said {
				evidence[c.column] = true
			}
			if (returnsValue || !said && digits(c.value)) && !events.IsNull(c.value) {
				if returned[c.column] == nil {
					returned[c.column] = map[string]bool{}
				}
				if !said || isQuery(f) && f != "txn" {
					c.value = nil // Stands for any value that is no outcome.
				}
				returned[c.column][string(c.value)] = true
			}
		}
	}
	for c := range evidence {
		c.isStatus = !returned[c][""] && !slices.ContainsFunc(rows, func(r row) bool {
			value := r.get(roleValue)
			return returned[c][string(value)] && !isRead(operationName(events.Unquoted(r.get(roleF))))
		})
	}
}
