package registry

import (
	"errors"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/admission"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/volume"
)

const (
	// DefaultStorageClassAnnotation, set to "true", marks the class of claims that name none.
	DefaultStorageClassAnnotation = volume.DefaultClassAnnotation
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

func (t *tx) findDefaultClass(k api.Kind, annotation string) string {
	return admission.FindDefaultClass(view{t}.List(k.Group, k.Kind, ""), annotation)
}

// validateExpansion lets a claim grow only if its class allows it.
func (t *tx) validateExpansion(claim *corev1.PersistentVolumeClaim) error {
	if name := claim.Spec.StorageClassName; name != nil {
		if class, ok := t.get(api.StorageClass.Key("", *name)); ok && class.Tree()["allowVolumeExpansion"] == true {
			return nil
		}
	}
	return apierrors.NewForbidden(resourceOf(api.PersistentVolumeClaim), claim.Name, errors.New("a claim can grow only if its StorageClass sets allowVolumeExpansion"))
}
