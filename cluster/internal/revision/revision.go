// Package revision keeps the pod templates that a DaemonSet or StatefulSet has
// had: one ControllerRevision each, as Kubernetes does, so that kubectl can show
// them and go back. It decides from what it is given and writes nothing itself.
package revision

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/rand"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
)

// usualLimit is how many revisions are kept that no pod is of.
const usualLimit = 10

// Hash names a pod template, together with salt. It is the same wherever it is
// computed: of the template's canonical JSON.
func Hash(t *corev1.PodTemplateSpec, salt string) (string, error) {
	b, err := object.Marshal(t)
	if err != nil {
		return "", err
	}
	v, err := object.Unmarshal(b)
	if err != nil {
		return "", err
	}
	if b, err = object.Marshal(v); err != nil {
		return "", err
	}
	h := fnv.New32a()
	_, _ = h.Write(b)
	_, _ = h.Write([]byte(salt))
	return rand.SafeEncodeString(strconv.FormatUint(uint64(h.Sum32()), 10)), nil
}

// Revision is one template that a workload has had.
type Revision struct {
	Template *corev1.PodTemplateSpec
	object   object.Object
	*appsv1.ControllerRevision
}

// Hash returns what tells the revision from others of its workload.
func (r Revision) Hash() string { return r.Labels[appsv1.ControllerRevisionHashLabelKey] }

// History is what a workload has had, the oldest first.
type History []Revision

// Read returns the revisions that owner controls.
func Read(ctx context.Context, c api.Client, owner object.Object) (History, error) {
	controlled, err := controller.ListControlled(ctx, c, api.ControllerRevision, owner)
	if err != nil {
		return nil, err
	}
	var h History
	for _, o := range controlled {
		if o.Meta().DeletionTimestamp != "" {
			continue
		}
		r, err := api.Decode[appsv1.ControllerRevision](o)
		if err != nil {
			return nil, err
		}
		var d data
		if err := json.Unmarshal(r.Data.Raw, &d); err != nil {
			return nil, fmt.Errorf("read %s: %w", o.Key(), err)
		}
		h = append(h, Revision{&d.Spec.Template.PodTemplateSpec, o, r})
	}
	slices.SortFunc(h, func(a, b Revision) int {
		return cmp.Or(cmp.Compare(a.Revision, b.Revision), strings.Compare(a.Name, b.Name))
	})
	return h, nil
}

// data is a patch that puts the template back: kubectl sends it as it is.
type data struct {
	Spec struct {
		Template struct {
			Patch string `json:"$patch"`
			corev1.PodTemplateSpec
		} `json:"template"`
	} `json:"spec"`
}

// Find returns the revision of that name.
func (h History) Find(name string) (Revision, bool) {
	i := slices.IndexFunc(h, func(r Revision) bool { return r.Name == name })
	if i < 0 {
		return Revision{}, false
	}
	return h[i], true
}

// Present returns the revision of template, and the operations that make it the
// newest of the workload owner, of kind k. The template decides, not its hash.
func (h History) Present(k api.Kind, owner object.Object, template *corev1.PodTemplateSpec) (Revision, []api.Operation, error) {
	next := int64(1)
	if len(h) > 0 {
		next = h[len(h)-1].Revision + 1
	}
	for i, r := range slices.Backward(h) {
		if !equality.Semantic.DeepEqual(r.Template, template) {
			continue
		}
		if i == len(h)-1 {
			return r, nil, nil
		}
		r.ControllerRevision = r.DeepCopy()
		r.Revision = next
		op, err := controller.UpdateOperation(api.ControllerRevision, r.ControllerRevision)
		return r, []api.Operation{op}, err
	}
	r, err := h.create(k, owner, template, next)
	if err != nil {
		return r, nil, err
	}
	op, err := controller.CreateOperation(api.ControllerRevision, r.ControllerRevision)
	return r, []api.Operation{op}, err
}

func (h History) create(k api.Kind, owner object.Object, template *corev1.PodTemplateSpec, number int64) (Revision, error) {
	var d data
	d.Spec.Template.Patch, d.Spec.Template.PodTemplateSpec = "replace", *template
	raw, err := json.Marshal(d)
	if err != nil {
		return Revision{}, err
	}
	// The UID keeps apart what has one name: a DaemonSet and a StatefulSet, or
	// an owner and one that was before it.
	hash, err := Hash(template, owner.Meta().UID)
	if err != nil {
		return Revision{}, err
	}
	labels := maps.Clone(template.Labels)
	if labels == nil {
		labels = map[string]string{}
	}
	labels[appsv1.ControllerRevisionHashLabelKey] = hash
	annotations := maps.Clone(owner.Meta().Annotations)
	delete(annotations, corev1.LastAppliedConfigAnnotation)
	return Revision{Template: template, ControllerRevision: &appsv1.ControllerRevision{
		Name: owner.Name() + "-" + hash, Namespace: owner.Namespace(), Labels: labels, Annotations: annotations,
		OwnerReferences: []metav1.OwnerReference{controller.ControllerReference(k, owner)},
		Data:            runtime.RawExtension{Raw: raw}, Revision: number,
	}}, nil
}

// Forget returns the operations that delete the oldest revisions beyond limit,
// of those that are not used.
func (h History) Forget(limit *int32, used func(Revision) bool) []api.Operation {
	keep := usualLimit
	if limit != nil {
		keep = int(*limit)
	}
	idle := slices.DeleteFunc(slices.Clone(h), used)
	var ops []api.Operation
	for _, r := range idle[:max(0, len(idle)-keep)] {
		op := controller.DeleteOperation(r.object)
		op.ResourceVersion = r.ResourceVersion
		ops = append(ops, op)
	}
	return ops
}
