package registry

import (
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/volume"
)

// resizeClaimTemplates gives a provisioned StatefulSet and tree, its next version, the
// larger of their sizes, and grows its claims. Admission then sees no change of a size,
// and still refuses any other change of a template.
func (t *tx) resizeClaimTemplates(o object.Object, tree map[string]any) error {
	if !api.StatefulSet.Is(o) {
		return nil
	}
	live := access.Find[appsv1.StatefulSet](view{t}, o.Key())
	next, err := api.Decode[appsv1.StatefulSet](o)
	if live == nil || err != nil || len(live.Spec.VolumeClaimTemplates) != len(next.Spec.VolumeClaimTemplates) {
		return nil // admission reports an invalid one
	}

	for i, template := range live.Spec.VolumeClaimTemplates {
		size := template.Spec.Resources.Requests.Storage()
		wanted := next.Spec.VolumeClaimTemplates[i].Spec.Resources.Requests.Storage()

		switch wanted.Cmp(*size) {
		case -1:
			setTemplateSize(tree, i, size)
			t.keptSizes = append(t.keptSizes, fmt.Sprintf("%s keeps the size %s for %s, because volumes cannot shrink", o.Key(), size, template.Name))
		case 1:
			if err := t.growTemplate(o.Key(), i, template.Name, wanted); err != nil {
				return err
			}
		}
	}
	return nil
}

// growTemplate stages a larger size for a claim template and for the claims made from it.
func (t *tx) growTemplate(set object.Key, index int, name string, size *resource.Quantity) error {
	live, _ := t.get(set)
	tree := live.Tree()
	setTemplateSize(tree, index, size)
	grown, err := object.FromTree(tree)
	if err != nil {
		return err
	}
	t.stage(set, grown)

	for _, claim := range slices.Collect(t.each("", api.PersistentVolumeClaim.Kind, set.Namespace)) {
		if !volume.IsFromTemplate(claim.Name(), set.Name, name) || claim.Meta().DeletionTimestamp != "" {
			continue
		}
		if err := t.growClaim(claim, size); err != nil {
			return err
		}
	}
	return nil
}

func (t *tx) growClaim(live object.Object, wanted *resource.Quantity) error {
	claim, err := api.Decode[corev1.PersistentVolumeClaim](live)
	if err != nil {
		return err
	}
	size := claim.Spec.Resources.Requests.Storage()
	if size.Cmp(*wanted) >= 0 {
		return nil
	}

	tree := live.Tree()
	setClaimSize(tree, wanted)
	grown, err := object.FromTree(tree)
	if err != nil {
		return err
	}
	if _, err := t.update(grown, preconditions{}, Strict); err != nil {
		return fmt.Errorf("%s cannot grow from %s to %s: %w", live.Key(), size, wanted, err)
	}
	return nil
}

func setTemplateSize(set map[string]any, index int, size *resource.Quantity) {
	templates, _ := child(set, "spec")["volumeClaimTemplates"].([]any)
	if index >= len(templates) {
		return
	}
	if template, ok := templates[index].(map[string]any); ok {
		setClaimSize(template, size)
	}
}

func setClaimSize(claim map[string]any, size *resource.Quantity) {
	child(child(child(claim, "spec"), "resources"), "requests")["storage"] = size.String()
}
