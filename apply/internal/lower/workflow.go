package lower

import (
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// compileWorkflows replaces each Workflow by a ConfigMap with its spec.
func compileWorkflows(c *compiler) {
	for i, d := range c.documents {
		if !api.WorkflowKind.Is(d.Object) {
			continue
		}
		k := d.Object.Key()
		w, err := api.Decode[api.Workflow](d.Object)
		if err != nil {
			c.reject(k, "", "%v", err)
			continue
		}
		if w.Spec.Schedule != "" && !w.Spec.Suspend && !c.Synced {
			c.warn("the schedule of %s has no effect on Kubernetes unless the sync controller applies it; add a Source, or start its runs with 'writ run'", k)
		}
		annotateSteps(c, w)
		o, err := encodeWorkflow(w)
		switch {
		case err != nil:
			c.reject(k, "", "%v", err)
		case c.has(o.Key()):
			c.reject(o.Key(), "rename one of them", "has the name of an object that is generated for Kubernetes")
		default:
			c.documents[i].Object, c.index[o.Key()] = o, i
		}
	}
}

// annotateSteps records on the CronJobs what w may do with them, where those who can
// write only ConfigMaps cannot change it.
func annotateSteps(c *compiler, w *api.Workflow) {
	for _, step := range w.Spec.Steps {
		if k := api.CronJob.Key(w.Namespace, step.CronJob); c.has(k) {
			c.edit(k, func(tree map[string]any) {
				descend(tree, "metadata.annotations")[api.AnnotationStepPrefix+w.Name] = strings.Join(slices.Sorted(maps.Keys(w.Spec.Params)), ",")
			})
		}
	}
}

func encodeWorkflow(w *api.Workflow) (object.Object, error) {
	spec, err := object.Marshal(w.Spec)
	if err != nil {
		return object.Object{}, err
	}
	return api.Encode(api.ConfigMap, &corev1.ConfigMap{
		Namespace: w.Namespace, Name: api.WorkflowConfigMapPrefix + w.Name,
		Labels: labels.Merge(w.Labels, labels.Set{api.LabelWorkflow: w.Name}), Annotations: w.Annotations,
		Data: map[string]string{"spec": string(spec)},
	})
}
