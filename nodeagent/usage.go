package nodeagent

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	metricsv1beta1 "k8s.io/metrics/pkg/apis/metrics/v1beta1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/sleep"
	"github.com/writ-dev/writ/nodeagent/runtime"
)

const (
	// shortestWindow is the least time over which processor time is compared:
	// who asks sooner is told the same again.
	shortestWindow = time.Second
	// longestWindow is the most: a rate over hours would say nothing of now.
	longestWindow = time.Minute
)

// meter tells what the node and its pods use. The processor time of a process
// is a sum, so a rate takes two looks. Nobody looks unless asked: the former
// answer's is the first look, and where that is long ago the answer takes a
// second.
type meter struct {
	// machine and containers are looked at.
	machine    func() (machineUsage, error)
	containers func() (map[string]runtime.Usage, error)

	mu     sync.Mutex // held while somebody looks; guards the rest
	last   look
	answer *metered
}

// look is what has been used up to one moment.
type look struct {
	at         time.Time
	machine    machineUsage
	containers map[string]runtime.Usage
}

// machineUsage is the processor time since the start of the machine, and the
// memory that programs could not be given any more.
type machineUsage struct {
	cpu    time.Duration
	memory int64
}

// metered is what is used now, the containers by their ID.
type metered struct {
	at         time.Time
	window     time.Duration
	machine    corev1.ResourceList
	containers map[string]corev1.ResourceList
}

func (m *meter) read(ctx context.Context) (*metered, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.answer != nil && time.Since(m.last.at) < shortestWindow {
		return m.answer, nil
	}
	if time.Since(m.last.at) > longestWindow {
		first, err := m.look()
		if err != nil {
			return nil, err
		}
		m.last = first
		sleep.For(ctx, shortestWindow)
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
	}
	now, err := m.look()
	if err != nil {
		return nil, err
	}
	m.last, m.answer = now, compare(m.last, now)
	return m.answer, nil
}

func (m *meter) look() (look, error) {
	l := look{at: time.Now()}
	var err error
	if l.machine, err = m.machine(); err != nil {
		return l, err
	}
	l.containers, err = m.containers()
	return l, err
}

// compare makes rates of two looks. A container that was not there at the first
// began with nothing.
func compare(first, second look) *metered {
	m := &metered{at: second.at, window: second.at.Sub(first.at), containers: map[string]corev1.ResourceList{}}
	m.machine = usage(second.machine.cpu-first.machine.cpu, m.window, second.machine.memory)
	for id, u := range second.containers {
		since, used := u.Started, u.CPU
		if before, ok := first.containers[id]; ok {
			since, used = first.at, u.CPU-before.CPU
		}
		m.containers[id] = usage(used, second.at.Sub(since), u.Memory)
	}
	return m
}

// usage is in cores and bytes. What processes had used is forgotten where their
// parents do not wait for them, so a sum may have become less.
func usage(used, window time.Duration, memory int64) corev1.ResourceList {
	cores := max(0, used.Seconds()/max(window, time.Millisecond).Seconds())
	return corev1.ResourceList{
		corev1.ResourceCPU:    *resource.NewScaledQuantity(int64(cores*1e9), resource.Nano),
		corev1.ResourceMemory: *resource.NewQuantity(memory, resource.BinarySI),
	}
}

// usageReport serves what the node and its pods use.
func (a *agent) usageReport(w http.ResponseWriter, r *http.Request) {
	m, err := a.meter.read(r.Context())
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	at, window := metav1.NewTime(m.at), metav1.Duration{Duration: m.window}
	report := api.UsageReport{
		Node: metricsv1beta1.NodeMetrics{ObjectMeta: metav1.ObjectMeta{Name: a.o.Name}, Timestamp: at, Window: window, Usage: m.machine},
		Pods: []metricsv1beta1.PodMetrics{},
	}
	for _, p := range a.pods.hosted() {
		one := metricsv1beta1.PodMetrics{Namespace: p.Namespace, Name: p.Name, Timestamp: at, Window: window}
		for _, s := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
			if u, ok := m.containers[getContainerID(s)]; ok {
				one.Containers = append(one.Containers, metricsv1beta1.ContainerMetrics{Name: s.Name, Usage: u})
			}
		}
		if len(one.Containers) > 0 {
			report.Pods = append(report.Pods, one)
		}
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(report) // the reader is gone
}
