package api

import (
	"maps"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/object"
)

// Workloads lists the kinds that run pods, and so can be the consumer of a
// [Dependency].
var Workloads = []Kind{Deployment, StatefulSet, DaemonSet, CronJob, Job, ReplicaSet, ReplicationController, Pod}

// The paths of the pod template: InJobTemplate in a CronJob, and InTemplate in the
// other workloads that have one.
const (
	InTemplate    = ".spec.template"
	InJobTemplate = ".spec.jobTemplate.spec.template"
)

// PodTemplate returns the pod template of a workload and its path in o. For a Pod, it
// returns the pod's own metadata and spec, and an empty path. It returns nil if o is
// not a workload or cannot be decoded. The result is shared, like that of [Decode].
func PodTemplate(o object.Object) (t *corev1.PodTemplateSpec, path string) {
	switch (object.Key{Group: o.Group(), Kind: o.Kind()}) {
	case Pod.Key("", ""):
		if v, err := Decode[corev1.Pod](o); err == nil {
			return &corev1.PodTemplateSpec{ObjectMeta: v.ObjectMeta, Spec: v.Spec}, ""
		}
	case Deployment.Key("", ""):
		if v, err := Decode[appsv1.Deployment](o); err == nil {
			return &v.Spec.Template, InTemplate
		}
	case ReplicaSet.Key("", ""):
		if v, err := Decode[appsv1.ReplicaSet](o); err == nil {
			return &v.Spec.Template, InTemplate
		}
	case DaemonSet.Key("", ""):
		if v, err := Decode[appsv1.DaemonSet](o); err == nil {
			return &v.Spec.Template, InTemplate
		}
	case StatefulSet.Key("", ""):
		if v, err := Decode[appsv1.StatefulSet](o); err == nil {
			return &v.Spec.Template, InTemplate
		}
	case ReplicationController.Key("", ""):
		if v, err := Decode[corev1.ReplicationController](o); err == nil && v.Spec.Template != nil {
			return v.Spec.Template, InTemplate
		}
	case Job.Key("", ""):
		if v, err := Decode[batchv1.Job](o); err == nil {
			return &v.Spec.Template, InTemplate
		}
	case CronJob.Key("", ""):
		if v, err := Decode[batchv1.CronJob](o); err == nil {
			return &v.Spec.JobTemplate.Spec.Template, InJobTemplate
		}
	}
	return nil, ""
}

// JobLabels returns the labels that identify the pods of the Job with the given name
// and UID.
func JobLabels(name, uid string) map[string]string {
	return map[string]string{
		"job-name": name, batchv1.JobNameLabel: name,
		"controller-uid": uid, batchv1.ControllerUidLabel: uid,
	}
}

// WithoutJobLabels removes the server-generated [JobLabels] from the selector and pod
// template of a decoded Job, in place, so that Jobs can be compared. It leaves other
// kinds unchanged.
func WithoutJobLabels(tree map[string]any) {
	if tree["kind"] != Job.Kind || tree["apiVersion"] != Job.APIVersion() {
		return
	}
	meta, _ := tree["metadata"].(map[string]any)
	name, _ := meta["name"].(string)
	uid, _ := meta["uid"].(string)
	labels := JobLabels(name, uid)
	without(tree, labels, "spec", "selector", "matchLabels")
	without(tree, labels, "spec", "template", "metadata", "labels")
}

// without removes labels from the map at path, and what is empty then.
func without(tree map[string]any, labels map[string]string, path ...string) {
	if len(path) == 0 {
		for name, value := range labels {
			if tree[name] == value {
				delete(tree, name)
			}
		}
		return
	}
	inner, ok := tree[path[0]].(map[string]any)
	if !ok {
		return
	}
	if without(inner, labels, path[1:]...); len(inner) == 0 {
		delete(tree, path[0])
	}
}

// ListPodLabels returns the labels that all pods of a workload have, given those of its template.
func ListPodLabels(workload object.Key, template map[string]string) map[string]string {
	if workload != Job.Key(workload.Namespace, workload.Name) {
		return template
	}

	all := map[string]string{"job-name": workload.Name, batchv1.JobNameLabel: workload.Name}
	maps.Copy(all, template)
	return all
}
