package nodeagent

import (
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/writ-dev/writ/cluster/api"
)

func newTierPod(name, tier, cpu string) *corev1.Pod {
	return &corev1.Pod{
		Name: name, UID: types.UID(name), Annotations: map[string]string{api.AnnotationTier: tier},
		Spec: corev1.PodSpec{Containers: []corev1.Container{{Resources: corev1.ResourceRequirements{Requests: corev1.ResourceList{"cpu": resource.MustParse(cpu)}}}}},
	}
}

func TestReclaimRules(t *testing.T) {
	service := func(requested, used, peak int64) podLoad {
		return podLoad{requested: requested, used: used, peak: peak, settled: true}
	}
	// Longer names are younger.
	batch := func(name string, requested, used int64) podLoad {
		p := newTierPod(name, api.TierBatch, "0")
		p.CreationTimestamp = metav1.Unix(int64(len(name)), 0)
		return podLoad{pod: p, requested: requested, used: used}
	}
	type loads = []podLoad
	for _, c := range []struct {
		name        string
		load        nodeLoad
		reclaimable int64
		victims     string
	}{
		{"empty node", nodeLoad{name: "cpu"}, 0, ""},
		{"half used", nodeLoad{name: "cpu", services: loads{service(800, 400, 400)}}, 340, ""},
		{"the peak counts", nodeLoad{name: "cpu", services: loads{service(800, 10, 600)}}, 100, ""},
		{"a new service counts with its request, and evicts nothing", nodeLoad{name: "cpu", services: loads{{requested: 800}}, batch: loads{batch("a", 500, 500)}}, 0, ""},
		{"use above a request offsets", nodeLoad{name: "cpu", services: loads{service(800, 0, 0), service(0, 200, 200)}}, 560, ""},
		{"nothing borrowed", nodeLoad{name: "cpu", services: loads{service(500, 900, 900)}, batch: loads{batch("a", 500, 100)}}, 0, ""},
		{"grown back", nodeLoad{name: "cpu", services: loads{service(800, 700, 700)}, batch: loads{batch("a", 200, 0), batch("bb", 200, 0), batch("ccc", 200, 0), batch("dddd", 0, 50)}}, 0, "ccc bb"},
		{"memory, half used", nodeLoad{name: "memory", available: 700, services: loads{service(600, 300, 300)}}, 140, ""},
		{"batch pods do not lower the amount", nodeLoad{name: "memory", available: 200, services: loads{service(600, 300, 300)}, batch: loads{batch("a", 500, 500)}}, 140, ""},
		{"others use the machine", nodeLoad{name: "memory", available: 400, services: loads{service(600, 100, 100)}}, 0, ""},
		{"memory runs low", nodeLoad{name: "memory", available: 90, services: loads{service(600, 300, 300)}, batch: loads{batch("a", 250, 250), batch("bb", 250, 250)}}, 40, "bb"},
		{"no request goes first", nodeLoad{name: "memory", available: 150, services: loads{service(800, 600, 600)}, batch: loads{batch("a", 0, 200), batch("bb", 300, 50)}}, 40, "a"},
	} {
		c.load.allocatable = 1000
		var victims []string
		for _, p := range c.load.selectVictims() {
			victims = append(victims, p.Name)
		}
		if got := c.load.computeReclaimable(); got != c.reclaimable || strings.Join(victims, " ") != c.victims {
			t.Errorf("%s: got %d and victims %q, want %d and %q", c.name, got, victims, c.reclaimable, c.victims)
		}
	}
}

func TestReclaimHistory(t *testing.T) {
	r, now, p := newReclaimer(&agent{}), time.Now(), newTierPod("web", "", "1")
	p.Status.Phase = corev1.PodRunning
	for _, step := range []struct {
		name           string
		samples        int
		period         time.Duration
		container, cpu string
		want           int64
	}{
		{"startup spike", 1, 10 * time.Second, "a", "600m", 0},
		{"warming up", 5, 10 * time.Second, "a", "200m", 0},
		{"the spike is the peak", 1, 10 * time.Second, "a", "200m", 300},
		{"five minutes later", 29, 10 * time.Second, "a", "200m", 300},
		{"the spike is forgotten", 1, 10 * time.Second, "a", "200m", 760},
		{"a burst", 1, time.Second, "a", "1100m", 760},
		{"is averaged", 9, time.Second, "a", "100m", 760},
		{"growth", 10, time.Second, "a", "400m", 540},
		{"killed and not running", 9, 10 * time.Second, "", "0", 0},
		{"restarted", 6, 10 * time.Second, "b", "100m", 0},
		{"warm again", 1, 10 * time.Second, "b", "100m", 540},
		{"after a gap in the samples", 1, time.Minute, "b", "100m", 0},
	} {
		var cpu nodeLoad
		for range step.samples {
			now = now.Add(step.period)
			p.Status.ContainerStatuses = []corev1.ContainerStatus{{ContainerID: step.container}}
			usage := corev1.ResourceList{"cpu": resource.MustParse(step.cpu)}
			cpu, _ = r.recordSample([]*corev1.Pod{p}, &metered{at: now, window: step.period, containers: map[string]corev1.ResourceList{"a": usage, "b": usage}})
			r.offer.Store(&reclaimOffer{at: now})
		}
		if cpu.allocatable = 1000; cpu.computeReclaimable() != step.want {
			t.Errorf("%s: got %d, want %d", step.name, cpu.computeReclaimable(), step.want)
		}
	}
}

// A container's first reading covers only its own life, however long ago the last sample was.
func TestReclaimAveragesTheStartOfAPod(t *testing.T) {
	now, p := time.Now(), newTierPod("short", "", "100m")
	p.Status = corev1.PodStatus{Phase: corev1.PodRunning, StartTime: new(metav1.NewTime(now.Add(-time.Second))), ContainerStatuses: []corev1.ContainerStatus{{ContainerID: "a"}}}
	sample := &metered{at: now, window: 10 * time.Second, containers: map[string]corev1.ResourceList{"a": {"cpu": resource.MustParse("900m")}}}
	if cpu, _ := newReclaimer(&agent{}).recordSample([]*corev1.Pod{p}, sample); cpu.services[0].peak != 0 {
		t.Errorf("one second of a new pod gives a peak of %d", cpu.services[0].peak)
	}
}

func TestReclaimWaitsOutCPUBursts(t *testing.T) {
	r, start := newReclaimer(&agent{}), time.Now()
	for _, step := range []struct{ second, used, victims int }{{0, 800, 0}, {9, 800, 0}, {10, 100, 0}, {11, 800, 0}, {20, 800, 0}, {21, 800, 1}} {
		cpu := nodeLoad{name: "cpu", allocatable: 1000, services: []podLoad{{requested: 800, used: int64(step.used)}}, batch: []podLoad{{pod: &corev1.Pod{}, requested: 500}}}
		if _, got := r.chooseEvictions(cpu, nodeLoad{}, start.Add(time.Duration(step.second)*time.Second)); len(got) != step.victims {
			t.Errorf("%+v: got %d victims", step, len(got))
		}
	}
}

func TestReclaimLimitsNodeWrites(t *testing.T) {
	advertised := reclaimOffer{cpu: 500, memory: 1 << 30}.listResources()
	for _, c := range []struct {
		advertised corev1.ResourceList
		cpu        int64
		mayRise    bool
		want       int
		rises      bool
	}{
		{advertised, 500, true, 0, false}, {advertised, 400, true, 1, false}, {advertised, 400, false, 1, false},
		{advertised, 600, false, 0, false}, {advertised, 600, true, 1, true}, {nil, 0, false, 2, true},
	} {
		got, rises := listOfferChanges(c.advertised, reclaimOffer{cpu: c.cpu, memory: 1 << 30}, c.mayRise)
		if len(got) != c.want || rises != c.rises {
			t.Errorf("%dm, may rise %v: got %v, rises %v; want %d changes", c.cpu, c.mayRise, got, rises, c.want)
		}
	}
}

func TestAdmissionOfTiers(t *testing.T) {
	plain := corev1.ResourceList{"cpu": resource.MustParse("1")}
	for _, c := range []struct{ running, arriving, want string }{
		{"", "batch", "[OutOfcpu ]"}, {"batch", "", "[OutOfcpu ]"}, {"batch", "batch", "[OutOfcpu OutOfcpu]"}, {"", "", "[OutOfcpu OutOfcpu]"},
	} {
		var reasons []string
		for _, allocatable := range []corev1.ResourceList{plain, mergeResources(plain, reclaimOffer{}.listResources())} {
			n := &corev1.Node{Status: corev1.NodeStatus{Allocatable: allocatable}}
			reasons = append(reasons, checkFit(n, newTierPod("new", c.arriving, "600m"), []*corev1.Pod{newTierPod("old", c.running, "600m")}).reason)
		}
		if got := fmt.Sprint(reasons); got != c.want {
			t.Errorf("%+v: got %s without and with reclaim", c, got)
		}
	}
}

func TestBatchTierIsEvictedFirst(t *testing.T) {
	batch, other := newTierPod("batch", api.TierBatch, "1"), newTierPod("other", "", "1")
	batch.Spec.Priority, other.Spec.Priority = new(int32(criticalPriority)), new(int32(-1<<31))
	if compareCandidates(evictionCandidate{pod: batch}, evictionCandidate{pod: other, used: 1}) >= 0 {
		t.Error("the batch pod does not come first")
	}
}
