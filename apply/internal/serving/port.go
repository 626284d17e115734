package serving

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// PortMove is a change of the container port to which a Service's port leads.
type PortMove struct{ From, To intstr.IntOrString }

// ListPortMoves compares the ports that two forms of a Service have in common. Both must
// have their defaults.
func ListPortMoves(live, next object.Object) (moves []PortMove) {
	before := decode[corev1.Service](api.Service, live)
	after := decode[corev1.Service](api.Service, next)
	if before == nil || after == nil {
		return nil
	}

	for _, old := range before.Spec.Ports {
		for _, port := range after.Spec.Ports {
			if port.Port == old.Port && port.Protocol == old.Protocol && port.TargetPort != old.TargetPort {
				moves = append(moves, PortMove{From: old.TargetPort, To: port.TargetPort})
			}
		}
	}
	return moves
}

// DeclaresPort reports whether a workload's pods have a port of that number or name.
func DeclaresPort(workload object.Object, target intstr.IntOrString) bool {
	template := findTemplate(workload)
	if template == nil {
		return false
	}

	isTarget := func(port corev1.ContainerPort) bool {
		return target == intstr.FromInt32(port.ContainerPort) || target == intstr.FromString(port.Name)
	}
	return slices.ContainsFunc(slices.Concat(template.Spec.InitContainers, template.Spec.Containers), func(c corev1.Container) bool {
		return slices.ContainsFunc(c.Ports, isTarget)
	})
}
