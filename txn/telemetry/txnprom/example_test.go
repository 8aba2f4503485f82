package txnprom_test

import (
	"context"
	"fmt"
	"log"

	"paxoscommit/txn"
	"paxoscommit/txn/telemetry/txnprom"

	"github.com/prometheus/client_golang/prometheus"
)

func Example() {
	metrics, registry := txnprom.NewCollector(), prometheus.NewRegistry()
	registry.MustRegister(metrics)

	config := txn.Config{Cluster: "shop", Hooks: []txn.Hook{metrics.Hook}}
	// A service adds its databases, and continues:
	//
	//	client, err := txn.Open(ctx, config)
	//	metrics.SetClient(client)
	//
	// This example calls the hook as the client does when Do retries.
	_, end := config.Hooks[0](context.Background(), txn.Event{Phase: txn.PhaseAttempt, Attempt: 2})
	end(txn.Event{Phase: txn.PhaseAttempt, Attempt: 2})

	families, err := registry.Gather()
	if err != nil {
		log.Fatal(err)
	}
	for _, f := range families {
		if f.GetName() == "paxoscommit_txn_retries_total" {
			fmt.Println(f.GetName(), f.GetMetric()[0].GetCounter().GetValue())
		}
	}
	// Output: paxoscommit_txn_retries_total 1
}
