package converge

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

func deployment(o object.Object, v View) (Status, error) {
	d, err := api.Decode[appsv1.Deployment](o)
	if err != nil {
		return Status{}, err
	}
	want, s := orOne(d.Spec.Replicas), d.Status
	moving := ""
	switch {
	case d.Spec.Paused && s.ObservedGeneration >= d.Generation:
		return Status{Stuck, "Paused", "the deployment is paused"}, nil
	case s.ObservedGeneration < d.Generation:
		moving = "waiting for the controller to observe generation " + fmt.Sprint(d.Generation)
	case s.UpdatedReplicas < want:
		moving = count(s.UpdatedReplicas, want, "of the new version exist")
	case s.Replicas > s.UpdatedReplicas && s.AvailableReplicas < s.Replicas && s.AvailableReplicas <= s.Replicas-s.UpdatedReplicas:
		moving = "the new pods are not ready, so the old version still runs"
	case s.Replicas > s.UpdatedReplicas:
		moving = fmt.Sprintf("%d pods of the old version are left", s.Replicas-s.UpdatedReplicas)
	case s.AvailableReplicas < want:
		moving = count(s.AvailableReplicas, want, "ready")
	default:
		return Status{Done, "", count(s.AvailableReplicas, want, "ready")}, nil
	}
	for _, c := range s.Conditions {
		switch {
		case c.Type == appsv1.DeploymentReplicaFailure && c.Status == corev1.ConditionTrue:
			if s.ObservedGeneration >= d.Generation && !namesEarlierPod(o, v, c.Message) {
				return Status{Stuck, c.Reason, c.Message}, nil
			}
		case c.Type == appsv1.DeploymentProgressing && c.Status == corev1.ConditionFalse:
			return v.because(Status{Stuck, c.Reason, c.Message}, newestPods(o, v)), nil
		}
	}
	return v.because(Status{Moving, "Progressing", moving}, newestPods(o, v)), nil
}

// ListPods returns the pods of a workload, without those of a Deployment's earlier versions.
func ListPods(o object.Object, v View) []object.Object {
	switch {
	case api.Pod.Is(o):
		return []object.Object{o}
	case api.Deployment.Is(o):
		return newestPods(o, v)
	}
	return v.below(o.Meta().UID, "", api.Pod.Kind)
}

// newestPods are the pods of a Deployment's newest ReplicaSet: trouble of the
// version that is being replaced is no news.
func newestPods(o object.Object, v View) []object.Object {
	sets := v.below(o.Meta().UID, "apps", "ReplicaSet")
	if len(sets) == 0 {
		return nil
	}
	newest := slices.MaxFunc(sets, func(a, b object.Object) int {
		return cmp.Or(cmp.Compare(deploymentRevision(a), deploymentRevision(b)),
			strings.Compare(a.Meta().CreationTimestamp, b.Meta().CreationTimestamp))
	})
	return v.below(newest.Meta().UID, "", "Pod")
}

// namesEarlierPod reports whether a message is about a pod of a version that a Deployment replaces.
func namesEarlierPod(o object.Object, v View, message string) bool {
	return slices.ContainsFunc(v.below(o.Meta().UID, "apps", "ReplicaSet"), func(set object.Object) bool {
		return deploymentRevision(set) < deploymentRevision(o) && strings.Contains(message, `"`+set.Name()+"-")
	})
}

// deploymentRevision is the number the Deployment controller gave a ReplicaSet.
func deploymentRevision(o object.Object) int {
	n := 0
	_, _ = fmt.Sscan(o.Meta().Annotations["deployment.kubernetes.io/revision"], &n) // 0 when there is none
	return n
}

func replicaSet(o object.Object, v View) (Status, error) {
	r, err := api.Decode[appsv1.ReplicaSet](o)
	if err != nil {
		return Status{}, err
	}
	want, s := orOne(r.Spec.Replicas), r.Status
	switch {
	case s.ObservedGeneration < r.Generation:
	case s.Replicas == want && s.AvailableReplicas == want:
		return Status{Done, "", count(s.AvailableReplicas, want, "ready")}, nil
	}
	for _, c := range s.Conditions {
		if c.Type == appsv1.ReplicaSetReplicaFailure && c.Status == corev1.ConditionTrue {
			return Status{Stuck, c.Reason, c.Message}, nil
		}
	}
	moving := Status{Moving, "Progressing", count(s.AvailableReplicas, want, "ready")}
	return v.because(moving, v.below(o.Meta().UID, "", "Pod")), nil
}

func replicationController(o object.Object, v View) (Status, error) {
	r, err := api.Decode[corev1.ReplicationController](o)
	if err != nil {
		return Status{}, err
	}
	want, s := orOne(r.Spec.Replicas), r.Status
	if s.ObservedGeneration >= r.Generation && s.Replicas == want && s.AvailableReplicas == want {
		return Status{Done, "", count(s.AvailableReplicas, want, "ready")}, nil
	}
	for _, c := range s.Conditions {
		if c.Type == corev1.ReplicationControllerReplicaFailure && c.Status == corev1.ConditionTrue {
			return Status{Stuck, c.Reason, c.Message}, nil
		}
	}
	return v.because(Status{Moving, "Progressing", count(s.AvailableReplicas, want, "ready")}, v.below(o.Meta().UID, "", "Pod")), nil
}

func daemonSet(o object.Object, v View) (Status, error) {
	d, err := api.Decode[appsv1.DaemonSet](o)
	if err != nil {
		return Status{}, err
	}
	want, s := d.Status.DesiredNumberScheduled, d.Status
	moving := ""
	switch {
	case s.ObservedGeneration < d.Generation:
		moving = "waiting for the controller to observe generation " + fmt.Sprint(d.Generation)
	case s.UpdatedNumberScheduled < want && d.Spec.UpdateStrategy.Type != appsv1.OnDeleteDaemonSetStrategyType:
		moving = count(s.UpdatedNumberScheduled, want, "of the new version exist")
	case s.NumberAvailable < want:
		moving = count(s.NumberAvailable, want, "ready")
	default:
		return Status{Done, "", count(s.NumberAvailable, want, "ready")}, nil
	}
	return v.because(Status{Moving, "Progressing", moving}, v.below(o.Meta().UID, "", "Pod")), nil
}

// statefulSet is done when all that the partition lets through is new.
func statefulSet(o object.Object, v View) (Status, error) {
	d, err := api.Decode[appsv1.StatefulSet](o)
	if err != nil {
		return Status{}, err
	}
	want, s := orOne(d.Spec.Replicas), d.Status
	updated := want
	if r := d.Spec.UpdateStrategy.RollingUpdate; r != nil && r.Partition != nil {
		updated = max(0, want-*r.Partition)
	}
	if d.Spec.UpdateStrategy.Type == appsv1.OnDeleteStatefulSetStrategyType {
		updated = 0
	}
	moving := ""
	switch {
	case s.ObservedGeneration < d.Generation:
		return describeUnobserved(d.Generation), nil // the pods still have the old template
	case s.UpdatedReplicas < updated:
		moving = count(s.UpdatedReplicas, updated, "of the new version exist")
	case s.Replicas > want:
		moving = fmt.Sprintf("%d surplus pods remain", s.Replicas-want)
	case s.AvailableReplicas < want:
		moving = count(s.AvailableReplicas, want, "ready")
	default:
		return Status{Done, "", count(s.AvailableReplicas, want, "ready")}, nil
	}
	if blocking := ListBlockingPods(o, v); len(blocking) > 0 {
		return Status{Moving, ReasonOutdatedPod, fmt.Sprintf("%s; an unready pod of another version blocks the rollout: delete pod %s", moving, blocking[0].Name())}, nil
	}
	return v.because(Status{Moving, "Progressing", moving}, v.below(o.Meta().UID, "", "Pod")), nil
}

func orOne(n *int32) int32 {
	if n == nil {
		return 1
	}
	return *n
}

// because adds the trouble of the first troubled pod to s: a workload whose
// pod is stuck is stuck. Without trouble it adds the probe error or the progress of a starting pod.
func (v View) because(s Status, pods []object.Object) Status {
	// The containers of a pod that is being replaced fail because they are stopped.
	pods = slices.DeleteFunc(pods, func(p object.Object) bool { return s.State != Failed && p.Meta().DeletionTimestamp != "" })
	for _, p := range pods {
		ps, err := podStatus(p, View{})
		if err == nil && ps.State.Trouble() {
			if s.State != Failed {
				s.State = Stuck
			}
			return Status{s.State, ps.Reason, fmt.Sprintf("%s; pod %s: %s", s.Message, p.Name(), ps.Message)}
		}
	}
	// One pod stands for all, since each costs a pass over the Events.
	if i := slices.IndexFunc(pods, awaitsProbe); i >= 0 {
		if ps, err := podStatus(pods[i], v); err == nil && ps.Reason == ReasonProbeFailed {
			s.Message += fmt.Sprintf("; pod %s: %s", pods[i].Name(), ps.Message)
			return s
		}
	}
	for _, p := range pods {
		if setup := describeSetup(p); setup != "" {
			s.Message += "; " + setup
			break
		}
	}
	return s
}

// cronJob is done as soon as it is there: it is for later.
func cronJob(o object.Object) (Status, error) {
	c, err := api.Decode[batchv1.CronJob](o)
	if err != nil {
		return Status{}, err
	}
	if c.Spec.Suspend != nil && *c.Spec.Suspend {
		return Status{Done, "Suspended", "suspended"}, nil
	}
	zone := "UTC"
	if c.Spec.TimeZone != nil {
		zone = *c.Spec.TimeZone
	}
	return Status{Done, "", fmt.Sprintf("runs at %s, %s", c.Spec.Schedule, zone)}, nil
}
