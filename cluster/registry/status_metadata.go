package registry

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// listStatusMetadata returns the metadata fields that a status write of a kind sets.
func listStatusMetadata(k api.Kind) []string {
	switch {
	case k.Custom, k.Group == api.Group, k.GVK() == api.Definition.GVK(), k.GVK() == api.AdmissionPolicy.GVK():
		return nil
	case k.GVK() == api.Deployment.GVK():
		return []string{"annotations", "finalizers"}
	}
	return []string{"annotations", "finalizers", "labels"}
}

// updateStatusMetadata stages the metadata that a status write sent, after its
// status. The change is an ordinary update, so all its rules and policies apply.
// Nodes and the control plane change no metadata this way.
func (t *tx) updateStatusMetadata(k api.Kind, staged outcome, sent map[string]any) (outcome, error) {
	fields, o := listStatusMetadata(k), staged.object
	if len(fields) == 0 || !t.u.Remote || strings.HasPrefix(t.u.Name, "system:node:") {
		return staged, nil
	}
	tree := o.Tree()
	meta, was := metadata(tree), maps.Clone(metadata(tree))
	for _, name := range fields {
		copyField(meta, sent, name)
	}
	if !reflect.DeepEqual(meta, was) && !t.mayUpdate(k, o.Key()) && !t.may("patch", k, o.Namespace(), o.Name()) {
		wanted := maps.Clone(meta)
		if restrictToPlainAnnotations(k, meta, was); !reflect.DeepEqual(meta, wanted) {
			t.warnings = append(t.warnings, fmt.Sprintf("metadata: ignored changes that require the right to update %s", k.Resource))
		}
	}
	if reflect.DeepEqual(meta, was) {
		return staged, nil
	}
	next, err := object.FromTree(tree)
	if err != nil {
		return outcome{}, apierrors.NewBadRequest(err.Error())
	}
	out, err := t.update(next, preconditions{}, Ignore)
	if err == nil && len(out.object.Meta().OwnerReferences) != len(o.Meta().OwnerReferences) {
		return outcome{}, apierrors.NewForbidden(resourceOf(k), o.Name(), errors.New("metadata.labels: a status write cannot take a pod from its controller; update the pod instead"))
	}
	return out, err
}

// restrictToPlainAnnotations reverts the changes to meta that the right to write
// a status does not cover. Labels select, finalizers hold up deletion, and the
// annotations of an Ingress configure its routes.
func restrictToPlainAnnotations(k api.Kind, meta, was map[string]any) {
	sent, _ := meta["annotations"].(map[string]any)
	old, _ := was["annotations"].(map[string]any)
	for _, name := range listStatusMetadata(k) {
		copyField(meta, was, name)
	}
	if k.GVK() == api.Ingress.GVK() {
		return
	}
	annotations := map[string]any{}
	for key, value := range sent {
		if !isControlAnnotation(key) {
			annotations[key] = value
		}
	}
	for key, value := range old {
		if isControlAnnotation(key) {
			annotations[key] = value
		}
	}
	if meta["annotations"] = annotations; len(annotations) == 0 {
		delete(meta, "annotations")
	}
}

// isControlAnnotation reports whether the cluster or a deployment tool may act on a key.
func isControlAnnotation(key string) bool {
	prefix, _, _ := strings.Cut(strings.ToLower(key), "/")
	return slices.ContainsFunc([]string{api.Group, "kubernetes.io", "k8s.io", "helm.sh"}, func(domain string) bool {
		return prefix == domain || strings.HasSuffix(prefix, "."+domain)
	})
}
