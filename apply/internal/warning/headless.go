package warning

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
)

// CheckHeadlessPorts warns of the written headless Services whose ports lead to other numbers.
// Their clients connect to the pods directly, so nothing translates a port.
func CheckHeadlessPorts(changes []Change) (warnings []string) {
	for _, c := range changes {
		if !c.isWritten() || !c.hasKind(api.Service) {
			continue
		}

		service, err := api.Decode[corev1.Service](c.Result)
		if err != nil || service.Spec.ClusterIP != corev1.ClusterIPNone {
			continue
		}

		pods := findSelectedPods(changes, service)
		if pods == nil {
			continue
		}

		for _, port := range service.Spec.Ports {
			if target, exists := access.FindTargetPort(port, pods); exists && target != port.Port {
				warnings = append(warnings, fmt.Sprintf("%s is headless, so connections to its port %d do not reach port %d of its pods; give both the same number", c.Key, port.Port, target))
			}
		}
	}
	return warnings
}

// findSelectedPods returns the pods of the first workload that a Service selects, or nil.
func findSelectedPods(changes []Change, service *corev1.Service) *corev1.PodSpec {
	for _, c := range changes {
		workload := c.Result
		if c.Action == None {
			workload = c.Live
		}
		if workload.IsZero() || c.Key.Namespace != service.Namespace || len(service.Spec.Selector) == 0 {
			continue
		}

		template, _ := api.PodTemplate(workload)
		if template != nil && labels.SelectorFromSet(service.Spec.Selector).Matches(labels.Set(template.Labels)) {
			return &template.Spec
		}
	}
	return nil
}
