package goliteral

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

type single int

type (
	first int

	second int
)

func TestTypeOfAFunctionHasNoLiteral(t *testing.T) {
	visible := []any{single(1), first(1), second(1), time.Second}
	type inner struct{}
	type (
		single   int
		second   int
		Duration int
	)
	_, _ = single(1), second(1) // a namesake in a function does not hide a type from other files
	p := Printer{Package: "goliteral", Imports: map[string]string{}}
	p.Expr(visible)
	require.NoError(t, p.Err)
	for _, v := range []any{inner{}, &inner{}, []inner(nil), map[int]any{1: Duration(1)}} {
		p := Printer{Package: "goliteral"}
		p.Expr(v)
		require.ErrorContains(t, p.Err, "declared inside a function", "%T", v)
	}
}
