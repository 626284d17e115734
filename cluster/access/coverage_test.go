package access_test

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
)

func TestCoverage(t *testing.T) {
	now := time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC)
	ago := func(d time.Duration) metav1.Time { return metav1.NewTime(now.Add(-d)) }
	addGap := func(d time.Duration) func(*api.ObservationCoverage) {
		return func(c *api.ObservationCoverage) { c.Gaps = []api.ObservationGap{{From: ago(d), To: ago(0)}} }
	}
	addDrop := func(d time.Duration) func(*api.ObservationCoverage) {
		return func(c *api.ObservationCoverage) {
			c.DroppedPackets = 3
			c.LastDropped = ago(d)
		}
	}

	for _, c := range []struct {
		name       string
		change     func(*api.ObservationCoverage)
		nodes      []string
		isComplete bool
		want       string
	}{
		{name: "whole", nodes: []string{"a"}, isComplete: true, want: "shop has been observed for 5h, on a"},
		{name: "node without an observer", nodes: []string{"a", "b"}, want: "but not on b"},
		{name: "stopped", change: func(c *api.ObservationCoverage) { c.LastReport = ago(time.Hour) }, want: "no observer reports on shop"},
		{name: "shut down", change: func(c *api.ObservationCoverage) { c.Stopped = true }, want: "no observer reports on shop; the last one stopped 60s ago"},
		{name: "restart", change: addGap(10 * time.Second), isComplete: true, want: "gaps of 10s"},
		{name: "outage", change: addGap(4 * time.Hour), want: "gaps of 4h"},
		{name: "drop", change: addDrop(time.Hour), want: "3 packets or records were dropped"},
		{name: "drop before the period", change: addDrop(6 * time.Hour), isComplete: true, want: "on a"},
	} {
		t.Run(c.name, func(t *testing.T) {
			o := &api.Observation{
				Namespace: "shop", Name: "a",
				Coverage: api.ObservationCoverage{Since: ago(5 * time.Hour), LastReport: ago(time.Minute)},
			}
			if c.change != nil {
				c.change(&o.Coverage)
			}

			got := access.SummarizeCoverage("shop", []*api.Observation{o}, c.nodes, now)
			if text := got.Describe(now); got.IsComplete() != c.isComplete || !strings.HasSuffix(text, c.want) {
				t.Errorf("got %q and complete %t, want %q and %t", text, got.IsComplete(), c.want, c.isComplete)
			}
		})
	}
}
