package order

import (
	"cmp"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/quota"
	"github.com/writ-dev/writ/cluster/volume"
)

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
func (g *graph) findOverQuota(q *corev1.ResourceQuota, old *node) *node {
	if q == nil {
		return nil
	}
	if n := g.byKey[api.ResourceQuota.Key(q.Namespace, q.Name)]; n != nil {
		planned := decode[corev1.ResourceQuota](api.ResourceQuota, n.Desired)
		if planned == nil {
			return nil
		}
		q = &corev1.ResourceQuota{ObjectMeta: q.ObjectMeta, Spec: planned.Spec, Status: q.Status}
	}
	if len(g.measurePods(q, old.Live)) == 0 {
		return nil
	}

	account := quota.Open(q, q.Status.Used)
	for _, n := range g.workloads {
		if n.Key.Namespace != q.Namespace || !IsLongRunning(n.Desired) || !n.IsWritten {
			continue
		}

		var freed corev1.ResourceList
		if n != old && !n.KeepsPods {
			freed = g.measurePods(q, n.Live)
		}
		if account.Charge(freed, g.measurePods(q, n.Desired)) != nil {
			return n
		}
	}
	return nil
}

// measurePods returns what a workload's pods take of a quota.
func (g *graph) measurePods(q *corev1.ResourceQuota, workload object.Object) corev1.ResourceList {
	count := countPods(workload).wanted
	if count == 0 {
		return nil
	}

	var ranges []*corev1.LimitRange
	for _, o := range g.listSurroundings(api.LimitRange, q.Namespace) {
		if limits := decode[corev1.LimitRange](api.LimitRange, o); limits != nil {
			ranges = append(ranges, limits)
		}
	}

	spec := findTemplate(workload).Spec.DeepCopy()
	quota.Complete(spec, ranges)
	return quota.TakePods(q, spec, int64(count))
}
