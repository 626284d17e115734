package registry

import (
	batchv1 "k8s.io/api/batch/v1"
	"k8s.io/apimachinery/pkg/api/equality"

	"github.com/writ-dev/writ/cluster/admission"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// isRunByHand reports whether o is a new Job with exactly the spec that its CronJob
// would give it. Such a Job acts for the CronJob.
func (t *tx) isRunByHand(k api.Kind, o object.Object) bool {
	r := o.Controller()
	if k.GVK() != api.Job.GVK() || r == nil || r.Kind != api.CronJob.Kind || r.APIVersion != api.CronJob.APIVersion() {
		return false
	}
	live, ok := t.get(api.CronJob.Key(o.Namespace(), r.Name))
	if !ok || live.Meta().UID != r.UID {
		return false
	}
	cron, err := api.Decode[batchv1.CronJob](live)
	if err != nil {
		return false
	}
	asked, err := api.Decode[batchv1.Job](o)
	if err != nil {
		return false
	}
	made := asked.DeepCopy()
	template := cron.Spec.JobTemplate.DeepCopy()
	made.Labels, made.Annotations, made.Spec = template.Labels, template.Annotations, template.Spec
	m, err := api.Encode(api.Job, made)
	if err != nil {
		return false
	}
	if m, err = admission.Default(api.Job, m); err != nil {
		return false
	}
	tree := m.Tree()
	if selectPods(tree) != nil {
		return false
	}
	if m, err = object.FromTree(tree); err != nil {
		return false
	}
	full, err := api.Decode[batchv1.Job](m)
	return err == nil && equality.Semantic.DeepEqual(full.Spec, asked.Spec)
}

// selectPods makes a new Job select its own pods, and no others of the namespace.
func selectPods(tree map[string]any) error {
	m, spec := metadata(tree), child(tree, "spec")
	name, _ := m["name"].(string)
	uid, _ := m["uid"].(string)
	if spec["manualSelector"] == true {
		return invalid(api.Job, name, problem(api.CodeUnsupported, ".spec.manualSelector", "not supported by Writ yet: remove it and the selector"))
	}
	if spec["selector"] != nil {
		return invalid(api.Job, name, problem(api.CodeInvalid, ".spec.selector", "remove it: the Job selector is generated"))
	}
	spec["selector"] = map[string]any{"matchLabels": map[string]any{batchv1.ControllerUidLabel: uid}}
	labels := child(metadata(child(spec, "template")), "labels")
	for label, value := range api.JobLabels(name, uid) {
		if was, ok := labels[label]; ok && was != value {
			return invalid(api.Job, name, problem(api.CodeInvalid, api.FieldPath(".spec.template.metadata.labels", label), "remove it: the label is %s on this Job's pods", value))
		}
		labels[label] = value
	}
	return nil
}
