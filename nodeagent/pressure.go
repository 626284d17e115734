package nodeagent

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/podstate"
	"github.com/writ-dev/writ/internal/sleep"
	"github.com/writ-dev/writ/nodeagent/runtime"
)

const (
	pressurePeriod = 2 * time.Second
	// pressureHold keeps a condition from flapping.
	pressureHold = time.Minute
	// conditionPeriod is how often unchanged conditions are compared with the Node.
	conditionPeriod = 30 * time.Second
	minFreeMemory   = 100 << 20
)

// pressureMonitor evicts pods when memory or disk space runs out, and reports
// that in the Node's conditions. It needs a runtime.Durable.
type pressureMonitor struct {
	a *agent

	mu      sync.Mutex
	lastLow map[corev1.NodeConditionType]time.Time
}

func newPressureMonitor(a *agent) *pressureMonitor {
	return &pressureMonitor{a: a, lastLow: map[corev1.NodeConditionType]time.Time{}}
}

func (m *pressureMonitor) has(t corev1.NodeConditionType) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return time.Since(m.lastLow[t]) < pressureHold
}

func (m *pressureMonitor) set(t corev1.NodeConditionType) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.lastLow[t] = time.Now()
}

// admit returns why a new pod must wait.
func (m *pressureMonitor) admit(p *corev1.Pod) error {
	switch {
	case api.GetPriority(p) >= criticalPriority:
	case m.has(corev1.NodeDiskPressure):
		return fmt.Errorf("the node has DiskPressure; free space on the file system of %s", m.a.o.Dir)
	case m.has(corev1.NodeMemoryPressure) && podstate.QOSClass(p) == corev1.PodQOSBestEffort:
		return errors.New("the node has MemoryPressure and starts no BestEffort pods; free memory, or set resources.requests")
	}
	return nil
}

func (m *pressureMonitor) run(ctx context.Context) {
	durable, ok := m.a.o.Runtime.(runtime.Durable)
	if !ok {
		return
	}
	// An unreachable server must not delay evictions.
	var reporter sync.WaitGroup
	defer reporter.Wait()
	reporter.Go(func() { m.reportConditions(ctx) })
	for ; ctx.Err() == nil; sleep.For(ctx, pressurePeriod) {
		if err := errors.Join(m.relieveMemory(ctx, durable), m.relieveDisk(ctx, durable)); err != nil && ctx.Err() == nil {
			m.a.log.Warn("check node pressure", "error", err.Error())
		}
	}
}

func (m *pressureMonitor) relieveMemory(ctx context.Context, durable runtime.Durable) error {
	host, hostErr := inspect()
	used, usageErr := inspectUsage()
	if err := errors.Join(hostErr, usageErr); err != nil || min(host.memory-used.memory, durable.MemoryHeadroom()) >= minFreeMemory {
		return err
	}
	m.set(corev1.NodeMemoryPressure)
	return m.a.pods.evictOne(ctx, durable, corev1.ResourceMemory, durable.SandboxMemory)
}

func (m *pressureMonitor) relieveDisk(ctx context.Context, durable runtime.Durable) error {
	if low, err := isDiskLow(m.a.o.Dir); err != nil || !low {
		return err
	}
	m.set(corev1.NodeDiskPressure)
	if m.a.pods.pruneImages(ctx, imageMinIdle) > 0 || m.a.archive.Trim() {
		return nil
	}
	return m.a.pods.evictOne(ctx, durable, corev1.ResourceEphemeralStorage, func(uid string) int64 {
		return sumDiskUsage(ctx, durable.WritableDir(uid), filepath.Join(m.a.pods.volumeDir(), uid), filepath.Join(m.a.logs.Dir(), uid))
	})
}

func (m *pressureMonitor) reportConditions(ctx context.Context) {
	var written []corev1.NodeCondition
	var writtenAt time.Time
	for ; ctx.Err() == nil; sleep.For(ctx, pressurePeriod) {
		var want []corev1.NodeCondition
		for _, t := range []corev1.NodeConditionType{corev1.NodeMemoryPressure, corev1.NodeDiskPressure} {
			c := corev1.NodeCondition{Type: t, Status: corev1.ConditionFalse, Reason: "AgentHasNo" + string(t)}
			if m.has(t) {
				c.Status, c.Reason = corev1.ConditionTrue, "AgentHas"+string(t)
			}
			want = append(want, c)
		}
		if slices.Equal(want, written) && time.Since(writtenAt) < conditionPeriod {
			continue
		}
		if err := m.writeConditions(ctx, want); err != nil {
			m.a.log.Debug("write node conditions", "error", err.Error())
			continue
		}
		written, writtenAt = want, time.Now()
	}
}

func (m *pressureMonitor) writeConditions(ctx context.Context, want []corev1.NodeCondition) error {
	live, err := get[corev1.Node](ctx, m.a.o.Client, api.Node.Key("", m.a.o.Name))
	if err != nil {
		return err
	}
	next := live.DeepCopy()
	for _, c := range want {
		c.LastHeartbeatTime, c.LastTransitionTime = metav1.Now(), metav1.Now()
		if i := slices.IndexFunc(next.Status.Conditions, func(old corev1.NodeCondition) bool { return old.Type == c.Type }); i < 0 {
			next.Status.Conditions = append(next.Status.Conditions, c)
		} else if next.Status.Conditions[i].Status != c.Status {
			next.Status.Conditions[i] = c
		}
	}
	if slices.Equal(next.Status.Conditions, live.Status.Conditions) {
		return nil
	}
	o, err := api.Encode(api.Node, next)
	if err == nil {
		_, err = m.a.o.Client.UpdateStatus(ctx, o)
	}
	return err
}
