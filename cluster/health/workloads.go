package health

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/podstate"
)

type workloadKey struct{ namespace, kind, name string }

// workload gathers a controller and its pods into at most one problem.
type workload struct {
	ready, wanted int32
	// progressing excuses missing replicas.
	progressing bool
	// failure comes from the controller's status.
	failure   fault
	podFaults []fault
	readyPods int32
}

type workloadSet map[workloadKey]*workload

func (s workloadSet) get(key workloadKey) *workload {
	if s[key] == nil {
		s[key] = new(workload)
	}
	return s[key]
}

func (s workloadSet) addReplicas(kind string, m metav1.ObjectMeta, observed int64, ready, wanted int32) *workload {
	w := s.get(workloadKey{m.Namespace, kind, m.Name})
	w.ready, w.wanted, w.progressing = ready, wanted, observed < m.Generation || m.DeletionTimestamp != nil
	return w
}

func checkWorkloads(r *Report, f Facts) {
	if f.Workloads == nil {
		return
	}
	all, one := workloadSet{}, new(int32(1))
	for _, d := range f.Workloads.Deployments {
		w := all.addReplicas("Deployment", d.ObjectMeta, d.Status.ObservedGeneration, d.Status.ReadyReplicas, *cmp.Or(d.Spec.Replicas, one))
		w.failure = findCanaryFault(r, f, d)
		w.readConditions(d, f.Now)
	}
	for _, s := range f.Workloads.StatefulSets {
		all.addReplicas("StatefulSet", s.ObjectMeta, s.Status.ObservedGeneration, s.Status.ReadyReplicas, *cmp.Or(s.Spec.Replicas, one))
	}
	for _, d := range f.Workloads.DaemonSets {
		all.addReplicas("DaemonSet", d.ObjectMeta, d.Status.ObservedGeneration, d.Status.NumberReady, d.Status.DesiredNumberScheduled)
	}
	jobOwners := all.addJobs(f.Workloads)
	all.addSchedules(f.Workloads, f.Now)
	all.addRefusals(f.Workloads, jobOwners)
	for _, p := range f.Workloads.Pods {
		key := findWorkload(p)
		w := all.get(cmp.Or(jobOwners[key], key))
		if found := findPodFault(p, f.Now); found.code != "" {
			w.podFaults = append(w.podFaults, found)
		}
		if podstate.IsReady(p) && p.DeletionTimestamp == nil {
			w.readyPods++
		}
		w.progressing = w.progressing || isInTransition(p, f.Now)
	}
	for _, key := range slices.SortedFunc(maps.Keys(all), func(a, b workloadKey) int {
		return cmp.Or(cmp.Compare(a.namespace, b.namespace), cmp.Compare(a.name, b.name), cmp.Compare(a.kind, b.kind))
	}) {
		if found := all[key].summarize(key); found.code != "" {
			r.report(found.code, nameWorkload(key.kind, key.namespace, key.name), found.cause, found.remedy)
		}
	}
}

// CanaryInspector describes a Deployment's canary, and reports whether no apply is
// checking it. The state of a canary belongs to package apply, which is above this one.
type CanaryInspector func(deployment object.Object, now time.Time) (description string, isAbandoned bool)

func findCanaryFault(r *Report, f Facts, d *appsv1.Deployment) fault {
	if d.Annotations[api.AnnotationCanaryState] == "" && d.Labels[api.LabelCanaryHeartbeat] == "" {
		return fault{}
	}
	if api.IsCanaryHeld(&d.ObjectMeta) { // checkHolds reports it
		return fault{}
	}

	live, err := api.Encode(api.Deployment, d.DeepCopy())
	if err != nil || f.InspectCanary == nil {
		r.AddUnchecked(Workloads, "canary of Deployment "+d.Namespace+"/"+d.Name, "this server cannot read its state")
		return fault{}
	}

	description, isAbandoned := f.InspectCanary(live, f.Now)
	if !isAbandoned {
		return fault{}
	}
	return fault{"CanaryHeld", "its new pods serve, but no apply is checking them: " + description, "apply its release again to continue, or roll that back"}
}

func (w *workload) readConditions(d *appsv1.Deployment, now time.Time) {
	for _, c := range d.Status.Conditions {
		stuck := c.Type == appsv1.DeploymentProgressing && c.Status == corev1.ConditionFalse
		if stuck || c.Type == appsv1.DeploymentReplicaFailure && c.Status == corev1.ConditionTrue {
			w.failure = fault{"RolloutStuck", "its rollout is stuck: " + cmp.Or(c.Message, c.Reason), SuggestDescribe("deployment", d.Namespace, d.Name)}
		}
		if c.Type == appsv1.DeploymentProgressing && c.Status == corev1.ConditionTrue && c.Reason != "NewReplicaSetAvailable" {
			deadline := time.Duration(*cmp.Or(d.Spec.ProgressDeadlineSeconds, new(int32(600)))) * time.Second
			w.progressing = w.progressing || now.Sub(c.LastUpdateTime.Time) < min(deadline, time.Hour)
		}
	}
}

// addJobs records failed Jobs, and returns the CronJob of each Job that has one.
// Of a CronJob's runs, only the latest that has finished counts.
func (s workloadSet) addJobs(f *WorkloadFacts) map[workloadKey]workloadKey {
	owners, latest := map[workloadKey]workloadKey{}, map[workloadKey]time.Time{}
	for _, c := range f.CronJobs {
		if t := c.Status.LastSuccessfulTime; t != nil { // its Job may be deleted already
			latest[workloadKey{c.Namespace, "CronJob", c.Name}] = t.Time
		}
	}
	for _, j := range f.Jobs {
		key := workloadKey{j.Namespace, "Job", j.Name}
		if owner := metav1.GetControllerOf(j); owner != nil && owner.Kind == "CronJob" {
			owners[key] = workloadKey{j.Namespace, owner.Kind, owner.Name}
			key = owners[key]
		}
		for _, c := range j.Status.Conditions {
			if c.Status != corev1.ConditionTrue || c.Type != batchv1.JobFailed && c.Type != batchv1.JobComplete || j.CreationTimestamp.Time.Before(latest[key]) {
				continue
			}
			latest[key], s.get(key).failure = j.CreationTimestamp.Time, fault{}
			if c.Type == batchv1.JobFailed {
				s[key].failure = fault{"JobFailed", "Job " + j.Name + " failed: " + cmp.Or(c.Message, c.Reason), suggestRetry(j)}
			}
		}
	}
	return owners
}

// findWorkload returns a pod's controller, or the pod. A Deployment names its
// ReplicaSets after itself and the template's hash.
func findWorkload(p *corev1.Pod) workloadKey {
	owner := metav1.GetControllerOf(p)
	if owner == nil {
		return workloadKey{p.Namespace, "Pod", p.Name}
	}
	if name, ok := strings.CutSuffix(owner.Name, "-"+p.Labels[appsv1.DefaultDeploymentUniqueLabelKey]); ok && owner.Kind == "ReplicaSet" {
		return workloadKey{p.Namespace, "Deployment", name}
	}
	return workloadKey{p.Namespace, owner.Kind, owner.Name}
}

func (w *workload) summarize(key workloadKey) fault {
	found := w.failure
	if len(w.podFaults) > 0 {
		if found = w.podFaults[0]; len(w.podFaults) > 1 {
			found.cause = fmt.Sprintf("%d pods are failing; %s", len(w.podFaults), found.cause)
		}
	}
	// The controller's count may be a moment behind its pods.
	if ready := max(w.ready, w.readyPods); ready < w.wanted && (found.code != "" || !w.progressing) {
		found = cmp.Or(found, fault{"WorkloadUnavailable", "no pod is starting", SuggestDescribe(key.kind, key.namespace, key.name) + ", and check its pods' readiness probes"})
		found.cause = fmt.Sprintf("%d of %d ready; %s", ready, w.wanted, found.cause)
	}
	return found
}
