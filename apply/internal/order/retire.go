package order

import (
	"cmp"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/protect"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/quota"
	"github.com/writ-dev/writ/cluster/volume"
	"github.com/writ-dev/writ/render/annotation"
)

// Fate is what becomes of the pods of a pruned workload that is still needed.
type Fate struct {
	Key object.Key
	// MakesWayFor is the workload whose pods cannot start beside them, and Why is the reason.
	// If it is zero, they retire: they serve until the release is ready.
	MakesWayFor object.Key
	Why         string
}

// predecessor is a pruned or replaced workload, whose pods may have to run beside newer ones.
type predecessor struct {
	*node
	graph *graph
}

// ListFates returns the fates of the pruned workloads that cannot simply go with the commit.
// It needs no dry run. [Compute] takes the result as Change.IsDeferred and Change.MakesWayFor.
func ListFates(in Input) (fates []Fate, warnings []string) {
	g := buildGraph(in)
	for isChanged := true; isChanged; {
		isChanged = false
		for _, n := range g.workloads {
			old := predecessor{n, g}
			isDecided := slices.ContainsFunc(fates, func(f Fate) bool { return f.Key == n.Key })
			if isDecided || !n.isDeleted() || !IsLongRunning(n.Live) || countPods(n.Live).wanted == 0 || !old.isStillNeeded() {
				continue
			}

			fate := Fate{Key: n.Key}
			if blocked, why := old.findBlocked(); blocked != nil {
				fate.MakesWayFor, fate.Why = blocked.Key, why
			} else {
				n.IsDeferred = true
				old.warnOfUnawaited()
			}
			fates = append(fates, fate)
			isChanged = true
		}
	}
	return fates, g.warnings
}

// isStillNeeded reports whether a pruned workload may get requests until the release is ready.
func (old predecessor) isStillNeeded() bool {
	if old.isFailedAttempt() {
		return false
	}
	if old.LeftBy != "" || old.IsLeftOver || protect.IsPrunedLast(old.Live) {
		return true
	}
	if slices.ContainsFunc(old.graph.workloads, func(n *node) bool { return maySucceed(n, old.node) }) {
		return true
	}

	for _, o := range old.graph.listSurroundings(api.Service, old.Key.Namespace) {
		s := old.graph.services[o.Key()]
		if !slices.ContainsFunc(old.running, buildForm(o, object.Object{}).selects) {
			continue
		}
		if s == nil || !s.isDeleted() || slices.ContainsFunc(old.graph.callers[s.Key], old.mayEnd) {
			return true
		}

		isUpdated := func(n *node) bool { return n.IsWritten && n.next != nil && n.hasReadyPods() }
		if !old.graph.isEnforced && old.hasReadyPods() && slices.ContainsFunc(old.graph.workloads, isUpdated) {
			return true
		}
	}
	return false
}

// isFailedAttempt reports whether a pruned workload is in no revision and has never become ready.
func (n *node) isFailedAttempt() bool {
	return n.IsFromAttempt && n.Recorded.IsZero() && n.LeftBy == "" && !n.hasReadyPods()
}

// mayEnd reports whether something makes a call until the apply replaces it. Only the dry run
// tells which updates replace pods.
func (old predecessor) mayEnd(c call) bool {
	isIdle := len(c.caller.running) > 0 && !c.caller.mayHaveTraffic()
	if isIdle || !c.isRunning() {
		return false
	}
	if old.graph.RevokesAtOnce && c.isRevoked() {
		return false
	}
	return c.isEnding() || c.caller.IsWritten
}

// maySucceed reports whether a workload may be the new form of a pruned one. Documents do not
// declare renames.
func maySucceed(n, old *node) bool {
	isNew := n.Live.IsZero() || n.Recorded.IsZero() || n.IsFromAttempt && !n.hasReadyPods()
	return isNew && IsLongRunning(n.Desired) && (n.Key.Namespace == old.Key.Namespace || n.Key.Name == old.Key.Name)
}

// MaySucceed reports whether the workload of one change may be the new form of the pruned workload of another.
func MaySucceed(next, old Change) bool { return maySucceed(&node{Change: next}, &node{Change: old}) }

func (old predecessor) warnOfUnawaited() {
	for _, n := range old.graph.workloads {
		if maySucceed(n, old.node) && annotation.SkipsWait(n.Desired) {
			old.graph.warn(`%s is deleted whether or not %s is ready, because of %s: "false"`, old.Key, n.Key, api.AnnotationWait)
		}
	}
}

// ExplainReplacement says why the old pods of a replaced workload must stop before its new pods
// can start, or returns "".
func ExplainReplacement(in Input, workload object.Key) string {
	g := buildGraph(in)
	_, why := predecessor{g.byKey[workload], g}.findBlocked()
	return why
}

// findBlocked returns a workload whose new pods cannot start beside the pods of old, and why.
func (old predecessor) findBlocked() (blocked *node, why string) {
	claims := old.graph.listSurroundings(api.PersistentVolumeClaim, old.Key.Namespace)
	for _, n := range old.graph.workloads {
		if !n.IsWritten || !IsLongRunning(n.Desired) {
			continue
		}
		if old.forbidsOverlap(n) {
			return n, "the strategy is Recreate"
		}

		// Two workloads that have this in common already can run together.
		why := explainConflict(old.Live, n.Desired, claims)
		if why != "" && (n == old.node || why != explainConflict(old.Live, n.Live, claims) || !n.hasReadyPods()) {
			return n, why
		}
	}

	for _, o := range old.graph.listSurroundings(api.ResourceQuota, old.Key.Namespace) {
		if n := old.findOverQuota(decode[corev1.ResourceQuota](api.ResourceQuota, o)); n != nil {
			return n, fmt.Sprintf("ResourceQuota %s is too small for both", o.Name())
		}
	}
	return nil, ""
}

// forbidsOverlap applies the strategy Recreate. The strategy of a new workload counts only if it
// takes over a Service, since it may be unrelated.
func (old predecessor) forbidsOverlap(next *node) bool {
	if old.node == next {
		return isRecreated(next.Desired)
	}
	if !old.isDeleted() || !maySucceed(next, old.node) || lower.IsOfInstance(old.Live) || lower.IsOfInstance(next.Desired) {
		return false
	}

	isTakenOver := func(s *service) bool {
		return slices.ContainsFunc(old.running, s.live.selects) && s.final.selects(next.next)
	}
	return isRecreated(old.Live) || isRecreated(next.Desired) && slices.ContainsFunc(old.graph.serviceList, isTakenOver)
}

// explainConflict says why the pods of next may not start while those of old run, or
// returns "". claims are those of their namespace; a missing one counts as exclusive.
func explainConflict(old, next object.Object, claims []object.Object) string {
	for _, port := range listHostPorts(next) {
		if slices.Contains(listHostPorts(old), port) {
			return "both need host port " + port
		}
	}

	template := findTemplate(next)
	if template == nil || old.Namespace() != next.Namespace() {
		return ""
	}
	for _, name := range volume.ClaimNames(&template.Spec) {
		if mounts(old, name) && !isShareable(name, claims) {
			return "claim " + name + " is for one node or pod at a time"
		}
	}

	if repels(old, next) || repels(next, old) {
		return "their pods have a required anti-affinity"
	}
	return ""
}

// listHostPorts returns the ports that a workload's pods take on their node, as PORT/PROTOCOL.
func listHostPorts(workload object.Object) (ports []string) {
	template := findTemplate(workload)
	if template == nil {
		return nil
	}

	for _, container := range slices.Concat(template.Spec.InitContainers, template.Spec.Containers) {
		for _, port := range container.Ports {
			if port.HostPort != 0 || template.Spec.HostNetwork {
				ports = append(ports, fmt.Sprintf("%d/%s", cmp.Or(port.HostPort, port.ContainerPort), cmp.Or(port.Protocol, corev1.ProtocolTCP)))
			}
		}
	}
	return ports
}

// isRecreated reports whether o is a Deployment whose versions must not overlap.
func isRecreated(o object.Object) bool {
	d := decode[appsv1.Deployment](api.Deployment, o)
	return d != nil && d.Spec.Strategy.Type == appsv1.RecreateDeploymentStrategyType
}

// FindClaimTemplate returns the template from which a StatefulSet makes a claim, or nil.
func FindClaimTemplate(workload object.Object, claim string) *corev1.PersistentVolumeClaim {
	set := decode[appsv1.StatefulSet](api.StatefulSet, workload)
	if set == nil {
		return nil
	}

	for i, template := range set.Spec.VolumeClaimTemplates {
		if volume.IsFromTemplate(claim, set.Name, template.Name) {
			return &set.Spec.VolumeClaimTemplates[i]
		}
	}
	return nil
}

func mounts(workload object.Object, claim string) bool {
	template := findTemplate(workload)
	return template != nil && slices.Contains(volume.ClaimNames(&template.Spec), claim) || FindClaimTemplate(workload, claim) != nil
}

func isShareable(name string, claims []object.Object) bool {
	for _, o := range claims {
		if claim := decode[corev1.PersistentVolumeClaim](api.PersistentVolumeClaim, o); claim != nil && claim.Name == name {
			return slices.Contains(claim.Spec.AccessModes, corev1.ReadWriteMany) || slices.Contains(claim.Spec.AccessModes, corev1.ReadOnlyMany)
		}
	}
	return false
}

func repels(workload, other object.Object) bool {
	template := findTemplate(workload)
	if template == nil || template.Spec.Affinity == nil || template.Spec.Affinity.PodAntiAffinity == nil {
		return false
	}

	terms := template.Spec.Affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution
	return slices.ContainsFunc(terms, func(term corev1.PodAffinityTerm) bool { return Matches(term.LabelSelector, other) })
}

// findOverQuota returns a workload whose pods exceed a quota that the pods of old count for, or nil.
func (old predecessor) findOverQuota(q *corev1.ResourceQuota) *node {
	if q == nil {
		return nil
	}
	if n := old.graph.byKey[api.ResourceQuota.Key(q.Namespace, q.Name)]; n != nil {
		planned := decode[corev1.ResourceQuota](api.ResourceQuota, n.Desired)
		if planned == nil {
			return nil
		}
		q = &corev1.ResourceQuota{ObjectMeta: q.ObjectMeta, Spec: planned.Spec, Status: q.Status}
	}
	if len(old.measurePods(q, old.Live)) == 0 {
		return nil
	}

	account := quota.Open(q, q.Status.Used)
	for _, n := range old.graph.workloads {
		if n.Key.Namespace != q.Namespace || !IsLongRunning(n.Desired) || !n.IsWritten {
			continue
		}

		var freed corev1.ResourceList
		if n != old.node && !n.KeepsPods {
			freed = old.measurePods(q, n.Live)
		}
		if account.Charge(freed, old.measurePods(q, n.Desired)) != nil {
			return n
		}
	}
	return nil
}

// measurePods returns what a workload's pods take of a quota.
func (old predecessor) measurePods(q *corev1.ResourceQuota, workload object.Object) corev1.ResourceList {
	count := countPods(workload).wanted
	if count == 0 {
		return nil
	}

	var ranges []*corev1.LimitRange
	for _, o := range old.graph.listSurroundings(api.LimitRange, q.Namespace) {
		if limits := decode[corev1.LimitRange](api.LimitRange, o); limits != nil {
			ranges = append(ranges, limits)
		}
	}

	spec := findTemplate(workload).Spec.DeepCopy()
	quota.Complete(spec, ranges)
	return quota.TakePods(q, spec, int64(count))
}
