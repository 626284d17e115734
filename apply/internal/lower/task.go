package lower

import (
	batchv1 "k8s.io/api/batch/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/cluster/object"
)

// BuildTaskAccess returns what gives a one-off Job the access of a workload without its labels:
// the labels by which providers admit it, and a copy of each policy that lets the workload out.
// policies come from the workload's namespace.
func BuildTaskAccess(workload object.Object, job string, policies []object.Object) (identity labels.Set, copies []object.Object, _ error) {
	identity = keepIdentity(listPodLabels(workload))
	for _, policy := range policies {
		tree := policy.Tree()
		spec := descend(tree, "spec")
		if !IsPolicy(policy) || spec["egress"] == nil || !Selects(policy, workload) {
			continue
		}

		release := policy.Meta().Labels[labelRelease]
		identity = labels.Merge(selectWorkload(workload.Kind(), workload.Name()), labels.Set{labelRelease: release})

		selectorField := "podSelector"
		if CiliumPolicyKind.Is(policy) {
			selectorField = "endpointSelector"
		}
		spec[selectorField] = map[string]any{"matchLabels": map[string]any{batchv1.JobNameLabel: job}}
		delete(spec, "ingress")
		delete(tree, "status")

		name := shorten("writ-task-" + job + "-" + hashText(policy.Name()))
		tree["metadata"] = map[string]any{"namespace": policy.Namespace(), "name": name, "labels": map[string]any{labelRelease: release}}
		duplicate, err := object.FromTree(tree)
		if err != nil {
			return nil, nil, err
		}
		copies = append(copies, duplicate)
	}
	return identity, copies, nil
}
