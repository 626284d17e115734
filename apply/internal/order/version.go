package order

import (
	"cmp"
	"maps"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/podstate"
)

// version is the pods of a workload that have one template.
type version struct {
	workload *node
	labels   labels.Set
	// selector has the labels by which its workload selects it.
	selector labels.Set
	spec     *corev1.PodSpec
	// isReady says that one of the pods is ready.
	isReady bool
	// outlastsRollout says that the pods stay until the release is ready.
	outlastsRollout bool
}

type label struct{ namespace, name, value string }

func (v *version) isNext() bool { return v == v.workload.next }

func (g *graph) addVersions() {
	for _, n := range slices.Concat(g.nodes, g.hooks) {
		n.next = buildVersion(n, n.Desired)
		owner := g.findOwner(n)
		for _, v := range g.listRunning(n) {
			v.workload = owner
			v.outlastsRollout = n.KeepsPods || n.IsDeferred
			owner.running = append(owner.running, v)
		}

		if n.next != nil || findTemplate(n.Live) != nil {
			g.workloads = append(g.workloads, n)
		}
	}

	for _, n := range g.workloads {
		for _, v := range n.listVersions() {
			for name, value := range v.labels {
				l := label{n.Key.Namespace, name, value}
				g.byLabel[l] = append(g.byLabel[l], v)
			}
		}
	}
}

// findOwner returns the Deployment that has left a ReplicaSet behind, or else n.
func (g *graph) findOwner(n *node) *node {
	if n.LeftBy == "" {
		return n
	}
	return cmp.Or(g.byKey[api.Deployment.Key(n.Key.Namespace, n.LeftBy)], n)
}

func buildVersion(n *node, workload object.Object) *version {
	template := findTemplate(workload)
	if template == nil {
		return nil
	}
	return &version{
		workload: n, labels: api.ListPodLabels(workload.Key(), template.Labels), selector: lower.SelectOwnPods(workload).MatchLabels, spec: &template.Spec,
	}
}

// listRunning reads the versions of a workload from its pods during a rollout, and otherwise
// from its template.
func (g *graph) listRunning(n *node) (versions []*version) {
	counts := countPods(n.Live)
	if !counts.mayExist() {
		return nil
	}

	if counts.isRolling {
		versions = g.listPodVersions(n)
	}
	if len(versions) > 0 {
		return versions
	}

	versions = []*version{buildVersion(n, n.Live)}
	if recorded := buildVersion(n, n.Recorded); recorded != nil && counts.isRolling && n.IsFromAttempt {
		versions = append(versions, recorded)
	}
	for _, v := range versions {
		v.isReady = counts.ready > 0
	}
	return versions
}

func (g *graph) listPodVersions(n *node) (versions []*version) {
	for _, o := range g.listSurroundings(api.Pod, n.Key.Namespace) {
		pod := decode[corev1.Pod](api.Pod, o)
		if pod == nil || podstate.Ended(pod) || !matches(api.WorkloadSelector(n.Live), pod.Labels) {
			continue
		}

		i := slices.IndexFunc(versions, func(v *version) bool { return maps.Equal(v.labels, labels.Set(pod.Labels)) })
		if i < 0 {
			i = len(versions)
			versions = append(versions, &version{labels: pod.Labels, selector: lower.SelectOwnPods(n.Live).MatchLabels, spec: &pod.Spec})
		}
		versions[i].isReady = versions[i].isReady || isServing(pod)
	}
	return versions
}

func isServing(pod *corev1.Pod) bool { return pod.DeletionTimestamp == nil && podstate.IsReady(pod) }

func (n *node) listVersions() []*version {
	if n.next == nil {
		return n.running
	}
	return append(slices.Clip(n.running), n.next)
}

func (n *node) hasReadyPods() bool {
	return slices.ContainsFunc(n.running, func(v *version) bool { return v.isReady })
}

// mayHaveTraffic reports whether a workload has ready pods, or pods that run to their end.
func (n *node) mayHaveTraffic() bool {
	return n.hasReadyPods() || len(n.running) > 0 && !IsLongRunning(n.Live)
}

// wantsPods reports whether a workload is to have long-running pods.
func (n *node) wantsPods() bool { return IsLongRunning(n.Desired) && countPods(n.Desired).wanted > 0 }

// retires reports whether a pruned workload serves until the release is ready.
func (n *node) retires() bool { return n.isDeleted() && n.IsDeferred && len(n.running) > 0 }

// rolls reports whether the apply replaces the pods of a workload that stays.
func (n *node) rolls() bool {
	hasLeftPods := slices.ContainsFunc(n.running, func(v *version) bool { return v.outlastsRollout })
	return n.next != nil && (n.ReplacesPods || n.isRebound || hasLeftPods)
}

// isStarting reports whether a workload is to have pods that are not known to work.
func (n *node) isStarting() bool {
	return n.wantsPods() && (!n.hasReadyPods() || n.rolls() || IsRolling(n.Live))
}

// podCounts is what a workload says about its pods.
type podCounts struct {
	wanted, existing, ready int32
	// isRolling says that some may not have the workload's template.
	isRolling bool
	// isOccasional marks a CronJob, which may start pods at any time.
	isOccasional bool
}

func (c podCounts) mayExist() bool { return c.wanted+c.existing+c.ready > 0 || c.isOccasional }

// countPods takes any object, or the zero Object.
func countPods(o object.Object) (c podCounts) {
	orOne := func(replicas *int32) int32 { return *cmp.Or(replicas, new(int32(1))) }

	if w := decode[appsv1.Deployment](api.Deployment, o); w != nil {
		s := w.Status
		c = podCounts{wanted: orOne(w.Spec.Replicas), existing: s.Replicas, ready: s.ReadyReplicas}
		c.isRolling = s.UpdatedReplicas < s.Replicas || s.ObservedGeneration < w.Generation
	} else if w := decode[appsv1.StatefulSet](api.StatefulSet, o); w != nil {
		s := w.Status
		c = podCounts{wanted: orOne(w.Spec.Replicas), existing: s.Replicas, ready: s.ReadyReplicas}
		c.isRolling = s.UpdatedReplicas < s.Replicas || s.ObservedGeneration < w.Generation
	} else if w := decode[appsv1.DaemonSet](api.DaemonSet, o); w != nil {
		s := w.Status
		c = podCounts{wanted: max(s.DesiredNumberScheduled, 1), existing: s.CurrentNumberScheduled, ready: s.NumberReady}
		c.isRolling = s.UpdatedNumberScheduled < s.CurrentNumberScheduled || s.ObservedGeneration < w.Generation
	} else if w := decode[appsv1.ReplicaSet](api.ReplicaSet, o); w != nil {
		c = podCounts{wanted: orOne(w.Spec.Replicas), existing: w.Status.Replicas, ready: w.Status.ReadyReplicas}
	} else if w := decode[corev1.ReplicationController](api.ReplicationController, o); w != nil {
		c = podCounts{wanted: orOne(w.Spec.Replicas), existing: w.Status.Replicas, ready: w.Status.ReadyReplicas}
	} else if w := decode[batchv1.Job](api.Job, o); w != nil {
		c.existing = w.Status.Active
	} else if w := decode[batchv1.CronJob](api.CronJob, o); w != nil {
		c = podCounts{existing: int32(len(w.Status.Active)), isOccasional: true}
	} else if pod := decode[corev1.Pod](api.Pod, o); pod != nil && !podstate.Ended(pod) {
		c = podCounts{wanted: 1, existing: 1}
		if isServing(pod) {
			c.ready = 1
		}
	}
	return c
}

// IsRolling reports whether a live workload may have pods of several versions.
func IsRolling(live object.Object) bool {
	counts := countPods(live)
	return counts.isRolling && counts.existing > 0
}

// HasPods reports whether o is a live workload that has pods.
func HasPods(o object.Object) bool {
	counts := countPods(o)
	return counts.existing+counts.ready > 0
}

// HasReadyPods reports whether o is a live workload that has a ready pod.
func HasReadyPods(o object.Object) bool { return countPods(o).ready > 0 }

// IsLongRunning reports whether o, which may be zero, is a workload whose pods do not end by themselves.
func IsLongRunning(o object.Object) bool {
	template := findTemplate(o)
	return template != nil && (template.Spec.RestartPolicy == "" || template.Spec.RestartPolicy == corev1.RestartPolicyAlways)
}

// Matches reports whether a selector matches the labels of a workload's pods.
func Matches(selector *metav1.LabelSelector, workload object.Object) bool {
	template := findTemplate(workload)
	return template != nil && matches(selector, template.Labels)
}

func matches(selector *metav1.LabelSelector, set labels.Set) bool {
	parsed, err := metav1.LabelSelectorAsSelector(selector)
	return err == nil && parsed.Matches(set)
}

func findTemplate(workload object.Object) *corev1.PodTemplateSpec {
	if workload.IsZero() {
		return nil
	}
	template, _ := api.PodTemplate(workload)
	return template
}

// changesSelector reports whether the policies of a workload stop applying to pods that it has.
func (n *node) changesSelector() bool {
	isLeft := func(v *version) bool { return !labels.SelectorFromValidatedSet(n.next.selector).Matches(v.labels) }
	return n.next != nil && slices.ContainsFunc(n.running, isLeft)
}
