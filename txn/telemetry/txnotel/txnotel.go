// Package txnotel records transactions and recovery as OpenTelemetry spans.
//
// Each txn.Phase becomes a span named "txn.PHASE", such as "txn.prepare". The spans of a
// transaction are children of the span in the caller's context. The recovery of a branch starts a
// trace of its own, unless it runs in txn.Open.
//
// A span has each of these attributes if its txn.Event has a value for it:
//
//	txn.id         the transaction's ID, which links a recovery to the original trace
//	txn.database   the number of the participant
//	txn.attempt    the attempt of Do or Run, from 1
//	txn.outcome    on txn.commit: committed, aborted, unknown or lost
//
// A phase that fails has the status Error, with the error's text. That text may quote data, as a
// database's message about a duplicate key does.
package txnotel

import (
	"context"
	"strings"

	"paxoscommit/txn"
	"paxoscommit/txn/telemetry/internal/outcome"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"
)

// Hook returns a hook for txn.Config.Hooks. For the global provider pass otel.GetTracerProvider().
func Hook(provider trace.TracerProvider) txn.Hook {
	tracer := provider.Tracer("paxoscommit/txn/telemetry/txnotel")
	return func(ctx context.Context, start txn.Event) (context.Context, func(txn.Event)) {
		ctx, span := tracer.Start(ctx, "txn."+string(start.Phase),
			trace.WithAttributes(attributes(start)...))
		if !span.IsRecording() {
			return ctx, nil
		}
		return ctx, func(end txn.Event) {
			if end.ID != start.ID {
				span.SetAttributes(attribute.String("txn.id", end.ID))
			}
			if end.Phase == txn.PhaseCommit {
				span.SetAttributes(attribute.String("txn.outcome", outcome.Of(end.Err)))
			}
			if end.Err != nil { // a protobuf string, as in OTLP, must be valid UTF-8
				span.SetStatus(codes.Error, strings.ToValidUTF8(end.Err.Error(), "\uFFFD"))
			}
			span.End()
		}
	}
}

func attributes(e txn.Event) (list []attribute.KeyValue) {
	if e.ID != "" {
		list = append(list, attribute.String("txn.id", e.ID))
	}
	if e.Database != 0 {
		list = append(list, attribute.Int("txn.database", e.Database))
	}
	if e.Attempt != 0 {
		list = append(list, attribute.Int("txn.attempt", e.Attempt))
	}
	return list
}
