package registry

import (
	batchv1 "k8s.io/api/batch/v1"
	"k8s.io/apimachinery/pkg/api/equality"

	"github.com/writ-dev/writ/cluster/admission"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// runByHand returns the Job that the cluster would make of the CronJob which o,
// a new Job, names as its controller; zero when o asks for anything else. A pod
// of such a Job acts for the CronJob, and may be what that says and no more.
func (t *tx) runByHand(k api.Kind, o object.Object) object.Object {
	none := object.Object{}
	r := o.Controller()
	if k.GVK() != api.Job.GVK() || r == nil || r.Kind != api.CronJob.Kind || r.APIVersion != api.CronJob.APIVersion() {
		return none
	}
	live, ok := t.get(api.CronJob.Key(o.Namespace(), r.Name))
	if !ok || live.Meta().UID != r.UID {
		return none
	}
	cron, err := api.Decode[batchv1.CronJob](live)
	if err != nil {
		return none
	}
	asked, err := api.Decode[batchv1.Job](o)
	if err != nil {
		return none
	}
	made := asked.DeepCopy()
	template := cron.Spec.JobTemplate.DeepCopy()
	made.Labels, made.Annotations, made.Spec = template.Labels, template.Annotations, template.Spec
	m, err := api.Encode(api.Job, made)
	if err != nil {
		return none
	}
	if m, err = admission.Default(api.Job, m); err != nil {
		return none
	}
	tree := m.Tree()
	if selectPods(tree) != nil {
		return none
	}
	if m, err = object.FromTree(tree); err != nil {
		return none
	}
	if full, err := api.Decode[batchv1.Job](m); err != nil || !equality.Semantic.DeepEqual(full.Spec, asked.Spec) {
		return none
	}
	return m
}

// selectPods makes a new Job select its own pods, and no others of the namespace.
func selectPods(tree map[string]any) error {
	m, spec := metadata(tree), child(tree, "spec")
	name, _ := m["name"].(string)
	uid, _ := m["uid"].(string)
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
