// Package converge tells whether an object has become what its spec says:
// done, still moving, or stuck, and why. It is pure: it looks at the object
// and at the objects below it, and answers.
//
// Claims, CRDs and custom resources are evaluated by kstatus. Workloads and
// Services have stricter rules: a Job must complete, and a load balancer must
// have an address. Kinds without a status, such as ConfigMap, are done at once.
package converge

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

// State is how far an object is.
type State string

// The states. Stuck means that nothing will happen without help; Failed, that none
// helps: the object has to be made anew.
const (
	Done   State = "done"
	Moving State = "moving"
	Stuck  State = "stuck"
	Failed State = "failed"
)

// Trouble says whether s is Stuck or Failed.
func (s State) Trouble() bool { return s == Stuck || s == Failed }

// Status is the answer for one object. Reason is a CamelCase word such as
// "CrashLoopBackOff"; Message is for people, such as "2 of 3 pods ready".
type Status struct {
	State   State  `json:"state"`
	Reason  string `json:"reason,omitempty"`
	Message string `json:"message,omitempty"`
}

// View is the part of the cluster that may explain an object's state: the
// ReplicaSets and Pods owned by it, directly or not, their Events, and for a claim
// its StorageClass, its Events and the Pods that use it. Others do no harm.
type View struct {
	Objects []object.Object
}

// ListViewKinds returns the kinds that a View needs from an object's namespace.
func ListViewKinds(k object.Key) []api.Kind {
	is := func(kind api.Kind) bool { return kind.Group == k.Group && kind.Kind == k.Kind }
	switch {
	case is(api.PersistentVolumeClaim):
		return []api.Kind{api.Pod, api.EventKind}
	case is(api.Deployment):
		return []api.Kind{api.ReplicaSet, api.Pod, api.EventKind}
	case slices.ContainsFunc(api.Workloads, is):
		return []api.Kind{api.Pod, api.EventKind}
	}
	return nil
}

// Of returns the status of o.
func Of(o object.Object, v View) Status {
	if o.Meta().DeletionTimestamp != "" && !isFinishedJob(o) {
		return Status{Moving, "Terminating", DescribeDeletion(o)}
	}
	var s Status
	var err error
	switch (object.Key{Group: o.Group(), Kind: o.Kind()}) {
	case object.Key{Group: "apps", Kind: "Deployment"}:
		s, err = deployment(o, v)
	case object.Key{Group: "apps", Kind: "ReplicaSet"}:
		s, err = replicaSet(o, v)
	case object.Key{Group: "apps", Kind: "DaemonSet"}:
		s, err = daemonSet(o, v)
	case object.Key{Group: "apps", Kind: "StatefulSet"}:
		s, err = statefulSet(o, v)
	case object.Key{Kind: "ReplicationController"}:
		s, err = replicationController(o, v)
	case object.Key{Group: "batch", Kind: "Job"}:
		s, err = job(o, v)
	case object.Key{Group: "batch", Kind: "CronJob"}:
		s, err = cronJob(o)
	case object.Key{Kind: "Pod"}:
		s, err = podStatus(o, v)
	case object.Key{Kind: "Namespace"}:
		s, err = namespace(o)
	case object.Key{Kind: "Service"}:
		s, err = service(o)
	case object.Key{Group: api.Group, Kind: "Dependency"}:
		s, err = dependency(o, v)
	case object.Key{Group: api.Group, Kind: api.ServiceInstanceKind.Kind}:
		s, err = evaluateInstance(o)
	case object.Key{Kind: "PersistentVolumeClaim"}:
		s, err = evaluateClaim(o, v)
	default:
		if reference.IsRoute(o.Key()) {
			s, err = evaluateRoute(o)
		} else {
			s, err = computeKstatus(o)
		}
	}
	if err != nil {
		return Status{Stuck, "Unreadable", err.Error()}
	}
	if s.State == Done && (api.StatefulSet.Is(o) || api.DaemonSet.Is(o) || api.ReplicaSet.Is(o) || api.ReplicationController.Is(o)) {
		pods := v.below(o.Meta().UID, "", api.Pod.Kind)
		if i := slices.IndexFunc(pods, func(p object.Object) bool { return api.IsAdopted(p.Meta().Labels) }); i >= 0 {
			s.Message += fmt.Sprintf("; adopted pod %s lacks the workload's access", pods[i].Name())
		}
	}
	return s
}

// below returns the live objects of one kind whose controller has the UID.
func (v View) below(uid, group, kind string) []object.Object {
	var found []object.Object
	for _, o := range v.Objects {
		if c := o.Controller(); c != nil && c.UID == uid && o.Kind() == kind && o.Group() == group {
			found = append(found, o)
		}
	}
	return found
}

func namespace(o object.Object) (Status, error) {
	n, err := api.Decode[corev1.Namespace](o)
	if err != nil {
		return Status{}, err
	}
	if n.Status.Phase == corev1.NamespaceTerminating {
		return Status{Moving, "Terminating", "is being deleted"}, nil
	}
	return Status{State: Done}, nil
}

// service is done when it has its address: whether something answers there is
// the business of the workload behind it.
func service(o object.Object) (Status, error) {
	s, err := api.Decode[corev1.Service](o)
	if err != nil {
		return Status{}, err
	}
	if s.Spec.Type != corev1.ServiceTypeExternalName && s.Spec.ClusterIP == "" {
		return Status{Moving, "NoAddress", "waiting for an address"}, nil
	}
	if s.Spec.Type == corev1.ServiceTypeLoadBalancer { // kstatus checks only the cluster IP
		addresses := s.Status.LoadBalancer.Ingress
		if len(addresses) == 0 {
			return Status{Moving, "NoAddress", "waiting for a load balancer address"}, nil
		}
		var message strings.Builder
		message.WriteString("load balancer at " + cmp.Or(addresses[0].IP, addresses[0].Hostname))
		for i, port := range addresses[0].Ports {
			if i < len(s.Spec.Ports) && !slices.ContainsFunc(s.Spec.Ports, func(p corev1.ServicePort) bool { return p.Port == port.Port }) {
				message.WriteString(fmt.Sprintf(", port %d instead of %d", port.Port, s.Spec.Ports[i].Port))
			}
		}
		return Status{Done, "", message.String()}, nil
	}
	return Status{State: Done}, nil
}

// dependency is done when its rules are in force; a target that does not
// exist yet keeps it moving, since nothing forbids that.
func dependency(o object.Object, v View) (Status, error) {
	d, err := api.Decode[api.Dependency](o)
	if err != nil {
		return Status{}, err
	}
	if c := meta.FindStatusCondition(d.Status.Conditions, "Ready"); c != nil && c.ObservedGeneration > 0 && c.ObservedGeneration < d.Generation {
		return describeUnobserved(d.Generation), nil
	}
	reason, message := "", ""
	for _, c := range d.Status.Conditions {
		if c.Status != metav1.ConditionTrue {
			reason, message = c.Reason, c.Message
			break
		}
	}
	switch d.Status.Phase {
	case "Ready":
		if d.Spec.HasVariables() && d.Status.Rotation != d.Annotations[api.AnnotationRotate] {
			return Status{Moving, api.ConditionRestarting, "waiting for the controller to observe its rotation"}, nil
		}
		if c := meta.FindStatusCondition(d.Status.Conditions, api.ConditionRestarting); c != nil {
			return Status{Moving, api.ConditionRestarting, c.Message}, nil
		}
		if c := meta.FindStatusCondition(d.Status.Conditions, api.ConditionOutdated); c != nil {
			return Status{Done, api.ConditionOutdated, "granted, but its instance cannot take the class's last change: " + c.Message}, nil
		}
		return Status{Done, "", "granted"}, nil
	case "Degraded", "Denied":
		return Status{Stuck, reason, message}, nil
	case "":
		return Status{Moving, "Pending", "waiting for the controller to observe it"}, nil
	}
	// A Job may be its own target, which then has no endpoints left.
	if c := d.Spec.Consumer; c.Kind == api.Job.Kind {
		key := api.Job.Key(d.Namespace, c.Name)
		if i := slices.IndexFunc(v.Objects, func(o object.Object) bool { return o.Key() == key }); i >= 0 && isJobComplete(v.Objects[i]) {
			return Status{Done, "", "its Job has completed"}, nil
		}
	}
	return Status{Moving, reason, message}, nil
}

// evaluateInstance does not look at the instance's workloads, for which a plan waits separately.
func evaluateInstance(o object.Object) (Status, error) {
	instance, err := api.Decode[api.ServiceInstance](o)
	if err != nil {
		return Status{}, err
	}

	if c := meta.FindStatusCondition(instance.Status.Conditions, api.ConditionOutdated); c != nil {
		return Status{Done, api.ConditionOutdated, "cannot take the class's last change: " + c.Message}, nil
	}
	return Status{Done, "", "provisioned"}, nil
}

func isJobComplete(o object.Object) bool {
	j, err := api.Decode[batchv1.Job](o)
	return err == nil && slices.ContainsFunc(j.Status.Conditions, func(c batchv1.JobCondition) bool {
		return c.Type == batchv1.JobComplete && c.Status == corev1.ConditionTrue
	})
}

// count formats "2 of 3 pods ready". Surplus pods are about to stop.
func count(n, of int32, what string) string {
	return fmt.Sprintf("%d of %d pods %s", min(n, of), of, what)
}
