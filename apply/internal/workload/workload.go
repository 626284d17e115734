// Package workload reads from a workload's object which pods and claims it has. It is pure.
package workload

import (
	"cmp"
	"encoding/json"
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// ReadPods returns the spec of a workload's pods and their number. The spec is nil if o is
// zero or has no pod template.
func ReadPods(o object.Object) (*corev1.PodSpec, int64) {
	if o.IsZero() {
		return nil, 0
	}
	t, _ := api.PodTemplate(o)
	if t == nil {
		return nil, 0
	}

	switch o.Kind() {
	case api.Pod.Kind:
		return &t.Spec, 1
	case api.Job.Kind:
		if spec, _ := o.Tree()["spec"].(map[string]any); spec["suspend"] == true {
			return &t.Spec, 0
		}
		return &t.Spec, ReadNumber(o, "spec", "parallelism", 1)
	case api.CronJob.Kind:
		return &t.Spec, 0 // Its pods belong to the Jobs that it creates later.
	case api.DaemonSet.Kind:
		return &t.Spec, ReadNumber(o, "status", "desiredNumberScheduled", 0)
	}
	return &t.Spec, ReadNumber(o, "spec", "replicas", 1)
}

// ReadNumber returns an integer field of an object's spec or status, or fallback if it is unset.
func ReadNumber(o object.Object, part, field string, fallback int64) int64 {
	fields, _ := o.Tree()[part].(map[string]any)
	if n, ok := fields[field].(json.Number); ok {
		if i, err := n.Int64(); err == nil {
			return i
		}
	}
	return fallback
}

// FindOrdinals returns the half-open range of a StatefulSet's ordinals.
func FindOrdinals(s *appsv1.StatefulSet) (first, end int) {
	if s.Spec.Ordinals != nil {
		first = int(s.Spec.Ordinals.Start)
	}
	return first, first + int(*cmp.Or(s.Spec.Replicas, new(int32(1))))
}

// FormatClaimName returns the name of the claim that a volumeClaimTemplate gives a replica.
func FormatClaimName(template string, s *appsv1.StatefulSet, ordinal int) string {
	return fmt.Sprintf("%s-%s-%d", template, s.Name, ordinal)
}

// maxOrdinals is more than the pods that a cluster can have.
const maxOrdinals = 200_000

// ListClaims returns the claims that the pods of a workload mount. o may be zero, or no workload.
func ListClaims(o object.Object) (claims []object.Key) {
	pod, _ := ReadPods(o)
	if pod == nil {
		return nil
	}

	for _, v := range pod.Volumes {
		if v.PersistentVolumeClaim != nil {
			claims = append(claims, api.PersistentVolumeClaim.Key(o.Namespace(), v.PersistentVolumeClaim.ClaimName))
		}
	}
	return append(claims, ListTemplateClaims(o)...)
}

// ListTemplateClaims returns the claims that a StatefulSet's templates give its replicas.
func ListTemplateClaims(o object.Object) (claims []object.Key) {
	if o.IsZero() || !api.StatefulSet.Is(o) {
		return nil
	}
	set, err := api.Decode[appsv1.StatefulSet](o)
	if err != nil {
		return nil
	}

	first, end := FindOrdinals(set)
	for n := first; n < min(end, first+maxOrdinals); n++ {
		for _, template := range set.Spec.VolumeClaimTemplates {
			claims = append(claims, api.PersistentVolumeClaim.Key(set.Namespace, FormatClaimName(template.Name, set, n)))
		}
	}
	return claims
}
