package events

import (
	"encoding/json/jsontext"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// randomJSON returns a value whose strings look like syntax, and have several spellings.
func randomJSON(r *rand.Rand, depth int) string {
	pick := func(all ...string) string { return all[r.IntN(len(all))] }
	text := func() string {
		return pick(`""`, `"a"`, `"\u0061"`, `"A"`, `"{"`, `"}"`, `":"`, `"\""`, `"\u0022"`, `"\\"`,
			`"\"a\":"`)
	}
	brackets := pick("{}", "{}", "[]", "")
	if brackets == "" || depth == 0 {
		return pick(text(), "1")
	}
	items := make([]string, r.IntN(4))
	for i := range items {
		if brackets == "{}" {
			items[i] = text() + pick("", " ", "\n\t") + ":"
		}
		items[i] += randomJSON(r, depth-1) + pick("", " ")
	}
	return brackets[:1] + strings.Join(items, ",") + brackets[1:]
}

// The standalone page is built without jsontext, so CheckNames cannot call it.
func TestCheckNamesAgreesWithJSONText(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 0))
	verdicts := map[bool]int{}
	for range 5000 {
		value := []byte(randomJSON(r, 3))
		isValid := jsontext.Value(value).IsValid()
		verdicts[isValid]++
		require.Equal(t, isValid, CheckNames(1, value) == nil, "%s", value)
		cut := r.IntN(len(value)) // An Event of a Go program can have any bytes.
		require.NotPanics(t, func() { _, _ = CheckNames(1, value[:cut]), CheckNames(1, value[cut:]) })
	}
	require.Greater(t, min(verdicts[true], verdicts[false]), 100)
}
