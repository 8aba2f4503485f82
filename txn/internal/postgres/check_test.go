package postgres

import (
	"context"
	"log/slog"
	"testing"

	"paxoscommit/txn/internal/rm"

	"github.com/stretchr/testify/require"
)

// TestInterruptedCheckKeepsReadingWALPosition: the application may pass the database to Open again.
func TestInterruptedCheckKeepsReadingWALPosition(t *testing.T) {
	for _, err := range []error{
		notSentError{context.Canceled},
		serverError("57014"), serverError("53200"), serverError("08006"),
		serverError("40001"), serverError("55P03"), serverError("58030"),
	} {
		p, _ := scripted(t, answer("fsync", "10|on|1/shop|f"), fail(positionSQL, err))
		_, got := p.Check(t.Context(), slog.New(slog.DiscardHandler), rm.Role{})
		require.ErrorIs(t, got, err)
		require.Equal(t, positionSQL, p.positionSQL)
	}
}
