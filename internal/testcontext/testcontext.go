// Package testcontext provides the context for a check that a user's test has called.
package testcontext

import (
	"context"
	"errors"
)

// Of returns the context of a test, but without its cancellation if that has already happened. Go
// cancels it just before the functions of t.Cleanup run, and a check must still give its verdict
// there. A later cancellation and a deadline keep their effect.
func Of(t interface{ Context() context.Context }) context.Context {
	ctx := t.Context()
	if errors.Is(ctx.Err(), context.Canceled) {
		return context.WithoutCancel(ctx)
	}
	return ctx
}
