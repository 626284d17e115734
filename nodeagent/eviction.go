package nodeagent

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	resourcehelper "k8s.io/component-helpers/resource"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/podstate"
	"github.com/writ-dev/writ/nodeagent/runtime"
)

const (
	// criticalPriority is that of system-cluster-critical. Such pods are never evicted.
	criticalPriority = 2_000_000_000
	// minDiskGain spares pods whose eviction would not help a full disk.
	minDiskGain = 32 << 20
	// evictionTimeout bounds the wait for an evicted pod to free its resources.
	evictionTimeout = 30 * time.Second
)

// evictionCandidate is a pod with its use of the scarce resource, in bytes.
type evictionCandidate struct {
	pod             *corev1.Pod
	used, requested int64
}

// rankWorkload is lowest for pods that run to completion, then for other BestEffort pods.
func rankWorkload(p *corev1.Pod) int {
	switch {
	case p.Spec.RestartPolicy == corev1.RestartPolicyNever, p.Spec.RestartPolicy == corev1.RestartPolicyOnFailure:
		return 0
	case podstate.QOSClass(p) == corev1.PodQOSBestEffort:
		return 1
	}
	return 2
}

// compareCandidates puts the pod to evict first.
func compareCandidates(a, b evictionCandidate) int {
	return cmp.Or(
		cmp.Compare(api.GetPriority(a.pod), api.GetPriority(b.pod)),
		cmp.Compare(rankWorkload(a.pod), rankWorkload(b.pod)),
		cmp.Compare(b.used-b.requested, a.used-a.requested),
	)
}

// evictOne evicts the first candidate, if there is one, and waits until it is gone.
func (s *podSet) evictOne(ctx context.Context, engine runtime.Engine, scarce corev1.ResourceName, measure func(uid string) int64) error {
	sandboxes, err := engine.ListSandboxes(ctx)
	var candidates []evictionCandidate
	for _, p := range s.hosted() {
		if api.GetPriority(p) >= criticalPriority || !slices.ContainsFunc(sandboxes, func(s runtime.SandboxStatus) bool { return s.ID == string(p.UID) }) {
			continue
		}
		requested := resourcehelper.PodRequests(p, resourcehelper.PodResourcesOptions{})[scarce]
		if used := measure(string(p.UID)); used >= minDiskGain || used > 0 && scarce == corev1.ResourceMemory {
			candidates = append(candidates, evictionCandidate{p, used, requested.Value()})
		}
	}
	if len(candidates) == 0 {
		return err
	}
	victim := slices.MinFunc(candidates, compareCandidates)
	s.evict(ctx, victim.pod, fmt.Sprintf("the node was low on %s; the pod used %d MiB and requested %d MiB", scarce, victim.used>>20, victim.requested>>20))
	return nil
}

// evict ends a pod and waits until its resources are free.
func (s *podSet) evict(ctx context.Context, p *corev1.Pod, message string) {
	s.mu.Lock()
	h := s.pods[string(p.UID)]
	s.mu.Unlock()
	if h != nil {
		ctx, cancel := context.WithTimeout(ctx, evictionTimeout)
		defer cancel()
		h.worker.Evict(ctx, message)
	}
}
