package scheduler_test

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/scheduler"
)

func TestBatchTier(t *testing.T) {
	service := func(name, node, cpu string) scheduler.Pod { return ranked(t, name, node, cpu, -5) }
	batch := func(name, node, cpu string) scheduler.Pod {
		p := ranked(t, name, node, cpu, 1000)
		p.Annotations = map[string]string{api.AnnotationTier: api.TierBatch}
		return p
	}
	polite := func(cpu string) scheduler.Pod {
		p := ranked(t, "p", "", cpu, 5)
		p.Spec.PreemptionPolicy = new(corev1.PreemptNever)
		return p
	}
	type pods = []scheduler.Pod
	// The node has four CPUs and three pod slots. Without reclaimable it does not reclaim.
	for _, c := range []struct {
		name, reclaimable string
		bound, waiting    pods
		want, message     string
	}{
		{"free and reclaimable add up", "1500m", pods{service("s", "n", "3")}, pods{batch("a", "", "2500m"), batch("b", "", "1m")}, "n -", "insufficient free or reclaimable cpu (waiting for"},
		{"no wait helps a pod that exceeds the node", "1", pods{service("s", "n", "3")}, pods{batch("a", "", "5")}, "-", "nodes: insufficient cpu"},
		{"services cannot borrow", "2", pods{service("s", "n", "3")}, pods{service("p", "", "2")}, "-", "nodes: insufficient cpu"},
		{"a new service counts with its request", "1", pods{service("s", "n", "2")}, pods{service("p", "", "2"), batch("a", "", "2"), batch("b", "", "1")}, "n - n", ""},
		{"the service has left", "3", nil, pods{batch("a", "", "5"), batch("b", "", "4")}, "- n", ""},
		{"no requests", "0", pods{service("s", "n", "4")}, pods{batch("a", "", "")}, "n", ""},
		{"a service does not wait for batch pods", "0", pods{batch("a", "n", "4")}, pods{service("p", "", "4")}, "n", ""},
		{"or preempts one for its slot", "0", pods{batch("a", "n", "1"), service("s", "n", "1"), service("t", "n", "1")}, pods{service("p", "", "1")}, "(n: a)", ""},
		{"preempting a service spares batch pods", "2", pods{batch("a", "n", "2"), service("s", "n", "4")}, pods{ranked(t, "p", "", "1", 5)}, "(n: s)", ""},
		{"ordinary requests without reclaim", "", pods{service("s", "n", "3")}, pods{batch("a", "", "1"), batch("b", "", "1")}, "n -", "nodes: insufficient cpu"},
		{"preempted without reclaim", "", pods{batch("a", "n", "4")}, pods{service("p", "", "1")}, "(n: a)", ""},
		{"even by a pod that never preempts", "", pods{batch("a", "n", "2"), service("s", "n", "2")}, pods{polite("2")}, "(n: a)", ""},
		{"which spares services", "", pods{batch("a", "n", "2"), service("s", "n", "2")}, pods{polite("3")}, "-", ""},
	} {
		n := node("n", "4", "4Gi", 3)
		if c.reclaimable != "" {
			n.Status.Allocatable[api.ResourceReclaimableCPU], n.Status.Allocatable[api.ResourceReclaimableMemory] = resource.MustParse(c.reclaimable), resource.Quantity{}
		}
		var got, messages []string
		for _, d := range scheduler.Place(scheduler.Snapshot{Nodes: []*corev1.Node{n}, Bound: c.bound}, c.waiting) {
			got, messages = append(got, show(d)), append(messages, d.Message)
		}
		if strings.Join(got, " ") != c.want || !strings.Contains(strings.Join(messages, "\n"), c.message) {
			t.Errorf("%s: got %q, %q; want %q, %q", c.name, got, messages, c.want, c.message)
		}
	}
}
