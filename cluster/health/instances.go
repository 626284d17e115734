package health

import (
	"context"
	"fmt"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/podstate"
)

// readInstanceFaults finds what is wrong with Dependencies on Writ's cluster, and is not in
// their status.
func (w *WorkloadFacts) readInstanceFaults(ctx context.Context, c api.Client) error {
	existing, err := listProvisioned(ctx, c, w.Dependencies)
	if err != nil {
		return err
	}

	unboundPods := map[workloadKey]string{}
	for _, p := range w.Pods {
		if p.Annotations[api.AnnotationBindings] == "" && !podstate.Ended(p) && p.DeletionTimestamp == nil {
			unboundPods[findWorkload(p)] = p.Name
		}
	}

	w.instanceFaults = map[*api.Dependency]fault{}
	for _, d := range w.Dependencies {
		pod := unboundPods[workloadKey{d.Namespace, d.Spec.Consumer.Kind, d.Spec.Consumer.Name}]
		if pod != "" && d.Spec.HasBindingFiles() {
			w.instanceFaults[d] = fault{
				cause:  "pod " + pod + " was created before its binding, and lacks it",
				remedy: "unless a rollout is replacing the pod, restart its workload, as with 'kubectl rollout restart'",
			}
		}

		for _, p := range d.Status.Provisioned {
			if d.Spec.Target.Provisions() && !existing[p.Key(d.Namespace)] {
				w.instanceFaults[d] = fault{cause: fmt.Sprintf("%s %s of its instance was deleted", p.Kind, p.Name), remedy: remedyProvisionAgain}
			}
		}
	}
	return nil
}

// listProvisioned returns the existing objects of instances, with one request for each kind.
func listProvisioned(ctx context.Context, c api.Client, dependencies []*api.Dependency) (map[object.Key]bool, error) {
	kinds := map[string]api.Kind{}
	for _, d := range dependencies {
		for _, p := range d.Status.Provisioned {
			if kind, ok := api.Lookup(p.Group, p.Kind); ok {
				kinds[p.Kind] = kind
			}
		}
	}

	existing := map[object.Key]bool{}
	for _, kind := range kinds {
		list, err := c.List(ctx, kind, api.ListOptions{LabelSelector: "app.kubernetes.io/managed-by=" + api.ManagerProvisioner})
		if err != nil {
			return nil, err
		}
		for _, o := range list.Items {
			existing[o.Key()] = true
		}
	}
	return existing, nil
}
