package nodeagent

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	resourcehelpers "k8s.io/component-helpers/resource"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/volume"
	"github.com/writ-dev/writ/internal/podstate"
)

// A pod with spec.nodeName skips the scheduler, so the node checks each new pod
// itself, in the order of arrival.

// rejection is why the node fails a pod, with a kubelet's reason. It is zero for
// an admitted pod.
type rejection struct{ reason, message string }

// admit checks a pod that no agent has accepted yet. Only the goroutine that
// follows the pods may call it.
func (s *podSet) admit(p *corev1.Pod) rejection {
	if p.Status.StartTime != nil || p.DeletionTimestamp != nil || podstate.Ended(p) {
		return rejection{}
	}
	others := s.listAdmitted()
	if checkFit(s.a.node.latest.Load(), p, others) == (rejection{}) {
		return rejection{}
	}
	// The node may just have got a label or an extended resource.
	ctx, cancel := context.WithTimeout(s.ctx, requestTimeout)
	defer cancel()
	if _, err := s.a.node.refresh(ctx); err != nil {
		s.a.log.Warn("get node", "error", err.Error())
	}
	return checkFit(s.a.node.latest.Load(), p, others)
}

// listAdmitted returns the admitted pods that have neither ended nor been removed.
func (s *podSet) listAdmitted() (pods []*corev1.Pod) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, h := range s.pods {
		if h.isActive() && !h.removed {
			pods = append(pods, h.pod)
		}
	}
	return pods
}

// isActive reports whether the pod may have containers. podSet.mu is held.
func (h *hostedPod) isActive() bool { return !h.rejected && !podstate.Ended(h.pod) }

// checkFit returns why a node that runs others cannot take p.
func checkFit(n *corev1.Node, p *corev1.Pod, others []*corev1.Pod) rejection {
	if ok, _ := nodeaffinity.GetRequiredNodeAffinity(p).Match(n); !ok {
		return rejection{"NodeAffinity", "node " + n.Name + " does not match the pod's nodeSelector or node affinity"}
	}
	if limit, ok := n.Status.Allocatable[corev1.ResourcePods]; ok && int64(len(others)) >= limit.Value() {
		return rejection{"OutOfpods", fmt.Sprintf("node %s is at its limit of %d pods", n.Name, limit.Value())}
	}
	requests := resourcehelpers.PodRequests(p, resourcehelpers.PodResourcesOptions{})
	if len(requests) == 0 {
		return rejection{}
	}
	free := corev1.ResourceList{}
	maps.Copy(free, n.Status.Allocatable.DeepCopy())
	for _, other := range others {
		// Between the tiers the reclaimer decides, by use. A rejection would count as the
		// pod's own failure, although the scheduler only acted on an older amount.
		overlaps := api.CanReclaim(n) && api.IsBatch(other) != api.IsBatch(p)
		for name, used := range resourcehelpers.PodRequests(other, resourcehelpers.PodResourcesOptions{}) {
			if overlaps && (name == corev1.ResourceCPU || name == corev1.ResourceMemory) {
				continue
			}
			left := free[name]
			left.Sub(used)
			free[name] = left
		}
	}
	for _, name := range slices.Sorted(maps.Keys(requests)) {
		if want, left := requests[name], free[name]; !want.IsZero() && want.Cmp(left) > 0 {
			return rejection{"OutOf" + string(name), fmt.Sprintf("node %s has insufficient %s: %s requested, %s free", n.Name, name, &want, &left)}
		}
	}
	return rejection{}
}

// sortByArrival restores the order in which listed pods were admitted: those that
// run, those that were accepted, then the others, each by age.
func sortByArrival(items []object.Object) []object.Object {
	rank := func(o object.Object) int {
		switch p, err := api.Decode[corev1.Pod](o); {
		case err != nil || p.Status.StartTime == nil:
			return 2
		case slices.ContainsFunc(slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses), func(c corev1.ContainerStatus) bool { return c.ImageID != "" }):
			return 0
		}
		return 1
	}
	return slices.SortedStableFunc(slices.Values(items), func(a, b object.Object) int {
		return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(a.Meta().CreationTimestamp, b.Meta().CreationTimestamp))
	})
}

// checkClaimFree fails while an earlier pod uses p's ReadWriteOncePod claim.
func (s *podSet) checkClaimFree(ctx context.Context, p *corev1.Pod, arrival int, name string) error {
	holder := ""
	s.mu.Lock()
	for _, h := range s.pods {
		if h.arrival < arrival && h.isActive() && h.pod.Namespace == p.Namespace && slices.Contains(volume.ClaimNames(&h.pod.Spec), name) {
			holder = max(holder, h.pod.Name)
		}
	}
	s.mu.Unlock()
	if holder == "" {
		return nil
	}
	claim, err := get[corev1.PersistentVolumeClaim](ctx, s.a.o.Client, api.PersistentVolumeClaim.Key(p.Namespace, name))
	if err == nil && slices.Contains(claim.Spec.AccessModes, corev1.ReadWriteOncePod) {
		return fmt.Errorf("ReadWriteOncePod claim %q is in use by pod %s", name, holder)
	}
	return err
}
