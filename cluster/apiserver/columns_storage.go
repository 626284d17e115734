package apiserver

import (
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"

	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/registry"
)

var (
	claimPrinter = printer{[]column{
		colName, text("Status"), text("Volume"), text("Capacity"), text("Access Modes"), text("StorageClass"), text("VolumeAttributesClass"), colAge, wideText("VolumeMode"),
	}, typed(claimCells)}
	volumePrinter = printer{[]column{
		colName, text("Capacity"), text("Access Modes"), text("Reclaim Policy"), text("Status"), text("Claim"), text("StorageClass"), text("VolumeAttributesClass"), text("Reason"), colAge, wideText("VolumeMode"),
	}, typed(volumeCells)}
	storageClassPrinter = printer{[]column{
		colName, text("Provisioner"), text("ReclaimPolicy"), text("VolumeBindingMode"), {name: "AllowVolumeExpansion", kind: "boolean"}, colAge,
	}, typed(storageClassCells)}
)

func claimCells(v *corev1.PersistentVolumeClaim, o object.Object, now time.Time) []any {
	capacity := ""
	if v.Spec.VolumeName != "" {
		capacity = v.Status.Capacity.Storage().String()
	}
	return []any{v.Name, formatPhase(o, string(v.Status.Phase)), v.Spec.VolumeName, capacity, formatAccessModes(v.Status.AccessModes),
		textOr(v.Spec.StorageClassName, ""), textOr(v.Spec.VolumeAttributesClassName, "<unset>"), age(o, now), textOr(v.Spec.VolumeMode, "<unset>")}
}

func volumeCells(v *corev1.PersistentVolume, o object.Object, now time.Time) []any {
	s, claim := &v.Spec, ""
	if r := s.ClaimRef; r != nil {
		claim = r.Namespace + "/" + r.Name
	}
	return []any{v.Name, s.Capacity.Storage().String(), formatAccessModes(s.AccessModes), string(s.PersistentVolumeReclaimPolicy), formatPhase(o, string(v.Status.Phase)),
		claim, s.StorageClassName, textOr(s.VolumeAttributesClassName, "<unset>"), v.Status.Reason, age(o, now), textOr(s.VolumeMode, "<unset>")}
}

func storageClassCells(v *storagev1.StorageClass, o object.Object, now time.Time) []any {
	name := v.Name
	if v.Annotations[registry.DefaultStorageClassAnnotation] == "true" {
		name += " (default)"
	}
	return []any{name, v.Provisioner, textOr(v.ReclaimPolicy, ""), textOr(v.VolumeBindingMode, ""), v.AllowVolumeExpansion != nil && *v.AllowVolumeExpansion, age(o, now)}
}

func formatPhase(o object.Object, phase string) string {
	if o.Meta().DeletionTimestamp != "" {
		return "Terminating"
	}
	return phase
}

var shortAccessModes = map[corev1.PersistentVolumeAccessMode]string{
	corev1.ReadWriteOnce: "RWO", corev1.ReadOnlyMany: "ROX", corev1.ReadWriteMany: "RWX", corev1.ReadWriteOncePod: "RWOP",
}

func formatAccessModes(modes []corev1.PersistentVolumeAccessMode) string {
	var short []string
	for _, m := range modes {
		short = append(short, shortAccessModes[m])
	}
	return strings.Join(short, ",")
}

func textOr[T ~string](v *T, absent string) string {
	if v == nil {
		return absent
	}
	return string(*v)
}
