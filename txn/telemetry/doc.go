// Package telemetry is the root of a module with hooks for package txn: txnotel records
// OpenTelemetry spans, and txnprom collects Prometheus metrics. It is a separate module, so that
// only its users depend on those libraries. docs/transactions/observability.md is the guide.
package telemetry
