package admission

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
)

// schedulingFields are the supported pod fields that decide where a pod runs.
const schedulingFields = `
	affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms[].matchExpressions[].key
	affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms[].matchExpressions[].operator
	affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms[].matchExpressions[].values[]
	affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms[].matchFields[].key
	affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms[].matchFields[].operator
	affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms[].matchFields[].values[]
	nodeName
	nodeSelector.*
	preemptionPolicy
	priority
	priorityClassName
	schedulerName = default-scheduler
	tolerations[].effect
	tolerations[].key
	tolerations[].operator = Exists Equal
	tolerations[].value
`

var schedulingRefusals = []refusal{
	{".spec.tolerations[].tolerationSeconds", "", api.CodeUnsupported, "not supported by Writ: pods leave a node that is silent after a minute", "remove it"},
}

// restrictScheduling rejects unsupported placement. at is the path of the pod spec.
func (p *problems) restrictScheduling(at string, s *corev1.PodSpec) {
	if isTemplate := at != ".spec"; isTemplate && s.NodeName != "" {
		p.add(api.CodeUnsupported, at+".nodeName", "use nodeSelector", "not supported by Writ: a template bound to a node")
	}
}
