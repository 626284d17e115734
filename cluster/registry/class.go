package registry

import (
	"errors"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

const (
	// DefaultStorageClassAnnotation, set to "true", marks the class of claims that name none.
	DefaultStorageClassAnnotation = "storageclass.kubernetes.io/is-default-class"
	legacyIngressClassAnnotation  = "kubernetes.io/ingress.class"
)

func (t *tx) setDefaultStorageClass(tree map[string]any) error {
	setClass(tree, "storageClassName", corev1.BetaStorageClassAnnotation, t.findDefaultClass(api.StorageClass, DefaultStorageClassAnnotation))
	return nil
}

func (t *tx) setDefaultIngressClass(tree map[string]any) error {
	setClass(tree, "ingressClassName", legacyIngressClassAnnotation, t.findDefaultClass(api.IngressClass, networkingv1.AnnotationIsDefaultIngressClass))
	return nil
}

// setClass sets a spec field unless it or its legacy annotation is present.
func setClass(tree map[string]any, field, annotation, class string) {
	annotations, _ := metadata(tree)["annotations"].(map[string]any)
	if spec := child(tree, "spec"); class != "" && spec[field] == nil && annotations[annotation] == nil {
		spec[field] = class
	}
}

// findDefaultClass returns the name of the newest class marked as default, or "".
func (t *tx) findDefaultClass(k api.Kind, annotation string) string {
	var name, created string
	for o := range (view{t}).List(k.Group, k.Kind, "") {
		if m := o.Meta(); m.Annotations[annotation] == "true" && m.CreationTimestamp > created {
			name, created = m.Name, m.CreationTimestamp
		}
	}
	return name
}

// validateClaimResize lets a claim grow only if its class allows expansion.
func (t *tx) validateClaimResize(o, old object.Object) error {
	if old.IsZero() {
		return nil
	}
	claim, err := api.Decode[corev1.PersistentVolumeClaim](o)
	if err != nil {
		return apierrors.NewInternalError(err)
	}
	was, err := api.Decode[corev1.PersistentVolumeClaim](old)
	if err != nil {
		return apierrors.NewInternalError(err)
	}
	if claim.Spec.Resources.Requests.Storage().Cmp(*was.Spec.Resources.Requests.Storage()) <= 0 {
		return nil
	}
	if name := claim.Spec.StorageClassName; name != nil {
		if class, ok := t.get(api.StorageClass.Key("", *name)); ok && class.Tree()["allowVolumeExpansion"] == true {
			return nil
		}
	}
	return apierrors.NewForbidden(resourceOf(api.PersistentVolumeClaim), o.Name(), errors.New("a claim can grow only if its StorageClass sets allowVolumeExpansion"))
}
