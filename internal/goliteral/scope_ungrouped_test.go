package goliteral

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// This test has its own file, because isDeclaredInFunction never skips one with a group of types.
func TestTypeOfAFunctionIsFoundInFileWithoutGroup(t *testing.T) {
	type lone int
	p := Printer{Package: "goliteral"}
	p.Expr(lone(1))
	require.ErrorContains(t, p.Err, "declared inside a function")
}
