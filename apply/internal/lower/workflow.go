package lower

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// compileWorkflows replaces each Workflow by a ConfigMap with its spec.
func (c *compiler) compileWorkflows() {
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
		if w.Spec.Schedule != "" && !w.Spec.Suspend {
			c.warn("the schedule of %s has no effect on Kubernetes; start its runs with 'writ run'", k)
		}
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

func encodeWorkflow(w *api.Workflow) (object.Object, error) {
	spec, err := object.Marshal(w.Spec)
	if err != nil {
		return object.Object{}, err
	}
	return api.Encode(api.ConfigMap, &corev1.ConfigMap{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: w.Namespace, Name: api.WorkflowConfigMapPrefix + w.Name,
			Labels: labels.Merge(w.Labels, labels.Set{api.LabelWorkflow: w.Name}), Annotations: w.Annotations,
		},
		Data: map[string]string{"spec": string(spec)},
	})
}
