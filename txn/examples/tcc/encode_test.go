package tcc

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/shopspring/decimal"
	"github.com/stretchr/testify/require"
)

// received returns what the participant gets for an operation that Add must accept.
func received[Op any](t *testing.T, op Op) Op {
	t.Helper()
	var b Branch[Op]
	require.NoError(t, b.Add(op), "%v", op)
	ops, err := decodeOps[Op](b.ops)
	require.NoError(t, err)
	return ops[0]
}

func add[Op any](op Op) error { return new(Branch[Op]).Add(op) }

func TestAddAcceptsEveryPrice(t *testing.T) {
	for cents := range 10_000 {
		text := fmt.Sprintf("%d.%02d", cents/100, cents%100)
		require.Equal(t, text, received(t, decimal.RequireFromString(text)).StringFixed(2))
	}
}

func TestAddAcceptsTimeInEveryZone(t *testing.T) {
	for _, name := range []string{"Local", "UTC", "Europe/London", "Europe/Berlin", "Asia/Kathmandu"} {
		zone, err := time.LoadLocation(name)
		require.NoError(t, err)
		at := time.Unix(1_800_000_000, 1).In(zone)
		require.Equal(t, at.Format(time.RFC3339Nano), received(t, at).Format(time.RFC3339Nano))
	}
}

func TestAddAcceptsEqualValueAtAnyDepth(t *testing.T) {
	type line struct{ Price, Unset decimal.Decimal }
	type op struct {
		line
		Lines    []line
		Pair     [2]line
		ByName   map[string]*line
		Optional decimal.NullDecimal
		At, None *time.Time
	}
	l := line{Price: decimal.RequireFromString("19.90")}
	now := time.Now() // with a monotonic reading
	require.NoError(t, add(op{
		line: l, Lines: []line{l}, ByName: map[string]*line{"a": &l}, At: &now,
		Optional: decimal.NewNullDecimal(l.Price),
	}))
}

// order has an Equal and a MarshalJSON that both ignore its amount.
type order struct{ ID, Amount int }

func (o order) Equal(other order) bool       { return o.ID == other.ID }
func (o order) MarshalJSON() ([]byte, error) { return json.Marshal(struct{ ID int }{o.ID}) }

func TestAddRejectsChangedValue(t *testing.T) {
	type stamped struct { // it inherits MarshalJSON and Equal
		time.Time
		Amount int
	}
	type lossy struct {
		at      time.Time
		Skipped *time.Time     `json:"-"`
		List    []int          `json:",omitempty"`
		Map     map[string]int `json:",omitempty"`
	}
	now := time.Now()
	for name, err := range map[string]error{
		"Equal compares only IDs": add(order{ID: 1, Amount: 5}),
		"embedded time":           add(stamped{now, 5}),
		"unexported time":         add(lossy{at: now}),
		"skipped pointer":         add(lossy{Skipped: &now}),
		"empty list becomes nil":  add(lossy{List: []int{}}),
		"empty map becomes nil":   add(lossy{Map: map[string]int{}}),
		"offset with seconds":     add(now.In(time.FixedZone("", 3601))),
		"time becomes string":     add[any](now),
		"element":                 add([]string{"a", "\xff"}),
		"map key":                 add(map[string]int{"\xff": 1}),
		"map value":               add(map[int]string{1: "\xff"}),
	} {
		require.ErrorContains(t, err, "JSON changes its value", name)
	}
}
