// Package txnprom exports the metrics of a txn.Client to Prometheus.
// docs/transactions/observability.md lists them, and deploy/alerts.yml has alert rules.
package txnprom

import (
	"context"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"paxoscommit/txn"
	"paxoscommit/txn/telemetry/internal/outcome"

	"github.com/prometheus/client_golang/prometheus"
)

const prefix = "paxoscommit_txn_"

// Collector is a prometheus.Collector for one client. Put its Hook method into txn.Config.Hooks,
// and call SetClient after txn.Open. A scrape sends no request to a database or a server.
//
// To register the collectors of several clients, give each a label of its own with
// prometheus.WrapRegistererWith.
type Collector struct {
	commits *prometheus.HistogramVec
	phases  *prometheus.HistogramVec
	errors  *prometheus.CounterVec
	retries prometheus.Counter
	build   prometheus.Gauge

	stats                                           []stat
	lastScan, failing, findings, refused, lastAudit *prometheus.Desc
	client                                          atomic.Pointer[txn.Client]
}

// stat is a metric that comes from txn.Stats.
type stat struct {
	desc  *prometheus.Desc
	kind  prometheus.ValueType
	value func(txn.Stats) float64
}

// NewCollector returns a collector that is not registered yet.
func NewCollector() *Collector {
	buckets := prometheus.ExponentialBuckets(0.0005, 2, 16) // up to 16 seconds
	c := &Collector{
		commits: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: prefix + "commit_duration_seconds", Buckets: buckets,
			Help: "Duration of Commit, by outcome: committed, aborted, unknown or lost.",
		}, []string{"outcome"}),
		phases: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: prefix + "phase_duration_seconds", Buckets: buckets,
			Help: "Duration of the other phases of transactions and recovery.",
		}, []string{"phase", "database"}),
		errors: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: prefix + "phase_errors_total", Help: "Those phases that ended with an error.",
		}, []string{"phase", "database"}),
		retries: prometheus.NewCounter(prometheus.CounterOpts{
			Name: prefix + "retries_total", Help: "Attempts of Do and Run after the first.",
		}),
		build: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: prefix + "build_info", Help: "Always 1. The labels are the versions of txn and Go.",
			ConstLabels: prometheus.Labels{"version": version(), "goversion": runtime.Version()},
		}),
		stats: stats(),
		lastScan: prometheus.NewDesc(prefix+"last_scan_timestamp_seconds",
			"Unix time of the last successful recovery scan, or 0.", []string{"database"}, nil),
		failing: prometheus.NewDesc(prefix+"recovery_failing",
			"1 if recovery fails in the database, and otherwise 0.", []string{"database"}, nil),
		findings: prometheus.NewDesc(prefix+"findings",
			"Rules for settings and tables that the database violates.", []string{"database"}, nil),
		refused: prometheus.NewDesc(prefix+"commits_refused",
			"1 while a rule aborts the two-phase commits that involve the database, and otherwise 0.",
			[]string{"database"}, nil),
		lastAudit: prometheus.NewDesc(prefix+"last_audit_timestamp_seconds",
			"Unix time at which the last complete audit began, or 0.", []string{"database"}, nil),
	}
	c.build.Set(1)
	// increase() misses the first event of a series that did not exist before it.
	for _, o := range []string{outcome.Committed, outcome.Aborted, outcome.Unknown, outcome.Lost} {
		c.commits.WithLabelValues(o)
	}
	return c
}

func stats() []stat {
	desc := func(name, help string) *prometheus.Desc {
		return prometheus.NewDesc(prefix+name, help, nil, nil)
	}
	return []stat{{
		desc("in_doubt_branches", "Branches that have been prepared for longer than Config.Grace."),
		prometheus.GaugeValue, func(s txn.Stats) float64 { return float64(s.Prepared) },
	}, {
		desc("oldest_in_doubt_seconds", "Minimum age of the oldest in-doubt branch, or 0."),
		prometheus.GaugeValue, func(s txn.Stats) float64 { return s.Oldest.Seconds() },
	}, {
		desc("heuristic_outcomes_total", "Branches that an operator resolved against the outcome."),
		prometheus.CounterValue, func(s txn.Stats) float64 { return float64(s.ByHand) },
	}, {
		desc("heuristic_hazards_total", "Committed branches that a failover may have lost."),
		prometheus.CounterValue, func(s txn.Stats) float64 { return float64(s.MaybeLost) },
	}, {
		desc("lost_branches", "Unrepaired rows in the tables paxoscommit.lost at the last audit."),
		prometheus.GaugeValue, func(s txn.Stats) float64 { return float64(s.Split) },
	}, {
		desc("connected_servers", "Paxos Commit servers to which the client is connected."),
		prometheus.GaugeValue, func(s txn.Stats) float64 { return float64(s.Servers) },
	}}
}

// version returns the version of the txn module in this binary.
func version() string {
	info, _ := debug.ReadBuildInfo()
	return versionIn(info)
}

func versionIn(info *debug.BuildInfo) string {
	if info == nil {
		return "unknown"
	}
	for _, m := range info.Deps {
		if m.Path != "paxoscommit/txn" {
			continue
		}
		if m.Replace != nil {
			m = m.Replace
		}
		if !strings.HasPrefix(m.Version, "v") { // replaced by a directory
			return "(devel)"
		}
		return m.Version
	}
	return "unknown"
}

// SetClient selects the client whose recovery state the collector reports. Until it is called, the
// collector reports only what Hook has observed.
func (c *Collector) SetClient(client *txn.Client) { c.client.Store(client) }

// Hook is a txn.Hook that measures durations, errors and retries.
func (c *Collector) Hook(ctx context.Context, start txn.Event) (context.Context, func(txn.Event)) {
	if start.Attempt > 1 {
		c.retries.Inc()
	}
	began := time.Now()
	return ctx, func(end txn.Event) {
		seconds := time.Since(began).Seconds()
		if end.Phase == txn.PhaseCommit {
			c.commits.WithLabelValues(outcome.Of(end.Err)).Observe(seconds)
			return
		}
		database := ""
		if end.Database != 0 {
			database = strconv.Itoa(end.Database)
		}
		c.phases.WithLabelValues(string(end.Phase), database).Observe(seconds)
		if errors := c.errors.WithLabelValues(string(end.Phase), database); end.Err != nil {
			errors.Inc()
		}
	}
}

func (c *Collector) observed() []prometheus.Collector {
	return []prometheus.Collector{c.commits, c.phases, c.errors, c.retries, c.build}
}

// Describe implements prometheus.Collector.
func (c *Collector) Describe(descs chan<- *prometheus.Desc) {
	for _, o := range c.observed() {
		o.Describe(descs)
	}
	for _, s := range c.stats {
		descs <- s.desc
	}
	descs <- c.lastScan
	descs <- c.failing
	descs <- c.findings
	descs <- c.refused
	descs <- c.lastAudit
}

// Collect implements prometheus.Collector.
func (c *Collector) Collect(metrics chan<- prometheus.Metric) {
	for _, o := range c.observed() {
		o.Collect(metrics)
	}
	client := c.client.Load()
	if client == nil {
		return
	}
	now := client.Stats()
	for _, s := range c.stats {
		metrics <- prometheus.MustNewConstMetric(s.desc, s.kind, s.value(now))
	}
	for _, db := range client.DatabaseStats() {
		number := strconv.Itoa(db.Number)
		gauge := func(desc *prometheus.Desc, value float64) {
			metrics <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, value, number)
		}
		gauge(c.lastScan, unixSeconds(db.LastScan))
		gauge(c.failing, oneIfSet(db.Err))
		gauge(c.findings, float64(db.Findings))
		gauge(c.refused, oneIfSet(db.Refusal))
		if !db.LastAudit.IsZero() || db.AuditErr != nil {
			gauge(c.lastAudit, unixSeconds(db.LastAudit))
		}
	}
}

func oneIfSet(err error) float64 {
	if err != nil {
		return 1
	}
	return 0
}

func unixSeconds(t time.Time) float64 {
	if t.IsZero() {
		return 0
	}
	return float64(t.UnixMilli()) / 1000
}
