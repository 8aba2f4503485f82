package link

import (
	"context"
	"log/slog"
)

// defaultHandler passes each record to the current slog.Default. The function applies the
// attributes and groups that With has added.
type defaultHandler func(slog.Handler) slog.Handler

// DefaultLog returns the logger for a configuration that has none. It follows slog.Default, because
// a service may call slog.SetDefault after it has opened a client. The previous default handler
// would then write all warnings at level Info.
func DefaultLog() *slog.Logger {
	return slog.New(defaultHandler(func(h slog.Handler) slog.Handler { return h }))
}

// Enabled implements slog.Handler.
func (defaultHandler) Enabled(ctx context.Context, level slog.Level) bool {
	return slog.Default().Enabled(ctx, level)
}

// Handle implements slog.Handler.
func (l defaultHandler) Handle(ctx context.Context, r slog.Record) error {
	return l(slog.Default().Handler()).Handle(ctx, r)
}

// WithAttrs implements slog.Handler.
func (l defaultHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return defaultHandler(func(h slog.Handler) slog.Handler { return l(h).WithAttrs(attrs) })
}

// WithGroup implements slog.Handler.
func (l defaultHandler) WithGroup(name string) slog.Handler {
	return defaultHandler(func(h slog.Handler) slog.Handler { return l(h).WithGroup(name) })
}
