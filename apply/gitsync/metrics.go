package gitsync

import (
	"time"

	"github.com/writ-dev/writ/cluster/metrics"
	"github.com/writ-dev/writ/cluster/object"
)

// counts tell how the Sources are, each by its namespace and name.
type counts struct {
	set                                      metrics.Set
	syncs, duration, ready, waiting, applied *metrics.Family
	failing, suspended                       *metrics.Family
}

func newCounts() *counts {
	m := &counts{}
	m.syncs = m.set.Counter("writ_source_syncs_total", "Syncs of a Source by result: applied, unchanged, drifted, waiting, suspended, or the reason of a failure.", "namespace", "name", "result")
	m.duration = m.set.Summary("writ_source_sync_duration_seconds", "How long syncs took, from fetch to status.", "namespace", "name")
	m.ready = m.set.Gauge("writ_source_ready", "1 if the latest commit is applied and ready, else 0.", "namespace", "name")
	m.waiting = m.set.Gauge("writ_source_waiting_for_approval", "1 when a plan waits for approval, else 0.", "namespace", "name")
	m.applied = m.set.Gauge("writ_source_applied_timestamp_seconds", "Unix time of the last apply, in seconds.", "namespace", "name")
	m.failing = m.set.Gauge("writ_source_sync_failing", "1 if the last sync failed and the Source is not suspended, else 0.", "namespace", "name")
	m.suspended = m.set.Gauge("writ_source_suspended", "1 if the Source is suspended, else 0.", "namespace", "name")
	return m
}

// Metrics are what /metrics shows of the loop.
func (l *Loop) Metrics() *metrics.Set { return &l.counts.set }

// observe counts a pass.
func (m *counts) observe(r *report) {
	namespace, name := r.source.Namespace, r.source.Name
	m.syncs.Add(1, namespace, name, r.formatResult())
	m.failing.Set(number(r.source.DescribeFailure() != ""), namespace, name)
	m.suspended.Set(number(r.source.Spec.Suspend), namespace, name)
	if r.source.Spec.Suspend {
		return
	}
	m.duration.Observe(time.Since(r.began).Seconds(), namespace, name)
	m.ready.Set(number(r.applied && len(r.unready) == 0), namespace, name)
	m.waiting.Set(number(r.pending != nil), namespace, name)
	m.applied.Set(float64(r.source.Status.AppliedAt.Unix()), namespace, name)
}

// formatResult returns the label "result" of a pass.
func (r *report) formatResult() string {
	switch {
	case r.source.Spec.Suspend:
		return "suspended"
	case r.failure != nil:
		return r.failure.reason
	case r.pending != nil:
		return "waiting"
	case len(r.drift) > 0:
		return "drifted"
	case r.result != nil:
		return "applied"
	}
	return "unchanged"
}

// forget drops what is known of a Source that is gone.
func (m *counts) forget(k object.Key) {
	for _, f := range []*metrics.Family{m.syncs, m.duration, m.ready, m.waiting, m.applied, m.failing, m.suspended} {
		f.Forget(k.Namespace, k.Name)
	}
}

func number(yes bool) float64 {
	if yes {
		return 1
	}
	return 0
}
