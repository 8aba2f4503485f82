package txnotel_test

import (
	"context"
	"fmt"

	"paxoscommit/txn"
	"paxoscommit/txn/telemetry/txnotel"

	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
)

func ExampleHook() {
	exporter := tracetest.NewInMemoryExporter()
	provider := sdktrace.NewTracerProvider(sdktrace.WithSyncer(exporter))

	config := txn.Config{Cluster: "shop", Hooks: []txn.Hook{txnotel.Hook(provider)}}
	// A service adds its databases, and passes config to txn.Open. This example calls the hook as the
	// client does when it prepares a branch.
	prepare := txn.Event{Phase: txn.PhasePrepare, Database: 1}
	_, end := config.Hooks[0](context.Background(), prepare)
	end(prepare)

	span := exporter.GetSpans()[0]
	fmt.Println(span.Name, span.Attributes[0].Key, span.Attributes[0].Value.AsInt64())
	// Output: txn.prepare txn.database 1
}
