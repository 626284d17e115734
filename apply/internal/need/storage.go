package need

import (
	"cmp"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/admission"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/cluster/volume"
)

// checkStorageClasses requires a StorageClass, or a prepared volume, for each claim that is not bound yet.
func checkStorageClasses(in Input, o Object) (findings []Finding) {
	for _, claim := range listUnboundClaims(o) {
		if claim.Spec.VolumeName == "" {
			findings = append(findings, checkStorageClass(in, claim)...)
		}
	}
	return slices.Compact(findings)
}

func listUnboundClaims(o Object) []corev1.PersistentVolumeClaim {
	switch {
	case api.PersistentVolumeClaim.Is(o.Object):
		if claim, err := api.Decode[corev1.PersistentVolumeClaim](o.Object); err == nil {
			return []corev1.PersistentVolumeClaim{*claim}
		}
	case api.StatefulSet.Is(o.Object):
		if set, err := api.Decode[appsv1.StatefulSet](o.Object); err == nil && set.Status.ReadyReplicas < *cmp.Or(set.Spec.Replicas, new(int32(1))) {
			return set.Spec.VolumeClaimTemplates
		}
	}
	return nil
}

func checkStorageClass(in Input, claim corev1.PersistentVolumeClaim) []Finding {
	classes := in.Facts.List(api.StorageClass, "")

	var names []string
	for _, class := range classes.Value {
		names = append(names, class.Name())
	}

	name := cmp.Or(claim.Annotations[corev1.BetaStorageClassAnnotation], admission.FindDefaultClass(slices.Values(classes.Value), volume.DefaultClassAnnotation))
	missing := "the cluster has no default StorageClass"
	if wanted := claim.Spec.StorageClassName; wanted != nil {
		name = *wanted
		missing = "the cluster has no StorageClass " + name
	}
	if name == "" && claim.Spec.StorageClassName != nil {
		missing = "it asks for no StorageClass, and no PersistentVolume waits for it"
	}

	hasClass := func(o object.Object) bool {
		return reference.Node{Value: o.Tree()}.Text("spec.storageClassName") == name
	}
	switch {
	case slices.Contains(names, name):
		return nil
	case !classes.IsKnown():
		return reportUnknown(classes.Unknown, "", "its volume will be provisioned")
	case slices.ContainsFunc(in.Facts.List(api.PersistentVolume, "").Value, hasClass):
		return nil
	case len(names) == 0:
		return reportUnmet("install a storage provisioner", "its volume will not be provisioned: %s", missing)
	}
	return reportUnmet("name one of the classes "+strings.Join(names, ", "), "its volume will not be provisioned: %s", missing)
}
