package access

import (
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/phrase"
)

// Coverage says where and for which time the Observations of a namespace are evidence.
type Coverage struct {
	Namespace string `json:"namespace"`
	// Nodes lists the nodes whose observer reports.
	Nodes []string `json:"nodes,omitempty"`
	// Since is when the last of the reporting observers began.
	Since time.Time `json:"since,omitzero"`
	// LastStopped is when the last of the observers that have not started again shut down.
	LastStopped time.Time `json:"lastStopped,omitzero"`
	// UnobservedNodes run pods of the namespace, and no observer reports from there.
	UnobservedNodes []string `json:"unobservedNodes,omitempty"`
	// UnobservedWorkloads have pods whose traffic cannot be attributed, as "Kind/name".
	UnobservedWorkloads []string `json:"unobservedWorkloads,omitempty"`
	// GapSeconds sums up the periods in which an observer did not record.
	GapSeconds int64 `json:"gapSeconds,omitempty"`
	// Dropped counts the packets and records that were beyond an observer's limits.
	Dropped int64 `json:"dropped,omitempty"`
}

// SummarizeCoverage returns the Coverage of a namespace. Observations of other namespaces
// are ignored. nodes are those that run its pods.
func SummarizeCoverage(namespace string, observations []*api.Observation, nodes []string, now time.Time) Coverage {
	c := Coverage{Namespace: namespace}
	for _, o := range observations {
		if o.Namespace != namespace {
			continue
		}

		lastReport := o.Coverage.LastReport.UTC()
		if o.Coverage.Stopped && lastReport.After(c.LastStopped) {
			c.LastStopped = lastReport
		}
		if o.Coverage.Stopped || now.Sub(lastReport) > 2*api.ObservationInterval {
			continue
		}

		c.Nodes = append(c.Nodes, o.Name)
		if o.Coverage.Since.After(c.Since) {
			c.Since = o.Coverage.Since.UTC()
		}
		if last := o.Coverage.LastDropped; last.IsZero() || !last.Before(&o.Coverage.Since) {
			c.Dropped += o.Coverage.DroppedPackets + o.Coverage.DroppedRecords
		}
		for _, gap := range o.Coverage.Gaps {
			c.GapSeconds += int64(gap.To.Sub(gap.From.Time).Seconds())
		}
		for _, w := range o.Coverage.Unobserved {
			c.UnobservedWorkloads = append(c.UnobservedWorkloads, w.Kind+"/"+w.Name)
		}
	}

	c.UnobservedNodes = slices.DeleteFunc(slices.Clone(nodes), func(node string) bool { return slices.Contains(c.Nodes, node) })
	for _, list := range []*[]string{&c.Nodes, &c.UnobservedNodes, &c.UnobservedWorkloads} {
		slices.Sort(*list)
		*list = slices.Compact(*list)
	}
	return c
}

// IsComplete reports whether the absence of a record shows that no connection was opened since
// c.Since. It tolerates the short gaps of restarts.
func (c Coverage) IsComplete() bool {
	hasLongGaps := time.Duration(c.GapSeconds)*time.Second > api.ObservationInterval*time.Duration(len(c.Nodes))
	return len(c.Nodes) > 0 && len(c.UnobservedNodes) == 0 && c.Dropped == 0 && !hasLongGaps
}

// Describe returns one sentence about c.
func (c Coverage) Describe(now time.Time) string {
	if len(c.Nodes) == 0 {
		text := "no observer reports on " + c.Namespace
		if !c.LastStopped.IsZero() {
			text += "; the last one stopped " + duration.HumanDuration(max(now.Sub(c.LastStopped), 0)) + " ago"
		}
		return text
	}

	text := fmt.Sprintf("%s has been observed for %s, on %s", c.Namespace, duration.HumanDuration(now.Sub(c.Since)), phrase.JoinFirst(c.Nodes, 3))
	if len(c.UnobservedNodes) > 0 {
		text += ", but not on " + phrase.JoinFirst(c.UnobservedNodes, 3)
	}
	if len(c.UnobservedWorkloads) > 0 {
		text += ", without " + phrase.JoinFirst(c.UnobservedWorkloads, 3)
	}
	if c.GapSeconds > 0 {
		text += ", with gaps of " + duration.HumanDuration(time.Duration(c.GapSeconds)*time.Second)
	}
	if c.Dropped > 0 {
		text += fmt.Sprintf(", and %d packets or records were dropped", c.Dropped)
	}
	return text
}
