// Package volume defines what the control plane and node agents agree on about
// node-local persistent volumes. A volume is a directory, named like its
// PersistentVolume, in the volume directory of one node.
package volume

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
)

const (
	// Provisioner is the StorageClass provisioner of node-local volumes.
	Provisioner = "writ.dev/local"
	// DefaultClass is the built-in StorageClass.
	DefaultClass = "standard"
	// DefaultClassAnnotation, set to "true", marks the class of claims that name none.
	DefaultClassAnnotation = "storageclass.kubernetes.io/is-default-class"
	// ProvisionedByAnnotation names the provisioner of a dynamically provisioned volume.
	ProvisionedByAnnotation = "pv.kubernetes.io/provisioned-by"
	// PathPrefix stands for the node's volume directory in spec.local.path.
	// It is not a host path.
	PathPrefix = "/writ/volumes/"
	// QuotaClassInfix joins a class name and a resource name in a ResourceQuota.
	QuotaClassInfix = ".storageclass.storage.k8s.io/"

	// ClaimFinalizer keeps a claim while a pod uses it.
	ClaimFinalizer = "kubernetes.io/pvc-protection"
	// Finalizer keeps a volume while it is bound or awaits reclaiming.
	Finalizer = "kubernetes.io/pv-protection"

	// StateAnnotation is the only part of a volume that its node may write. It
	// is absent until the first mount.
	StateAnnotation = "writ.dev/volume-state"
	// StateCreated means that the directory may hold data and must exist.
	StateCreated = "created"
	// StateDeleted means that the node has reclaimed the directory.
	StateDeleted = "deleted"
)

// NodeAffinity returns the affinity of a volume on the named node.
func NodeAffinity(node string) *corev1.VolumeNodeAffinity {
	return &corev1.VolumeNodeAffinity{Required: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{{
		MatchExpressions: []corev1.NodeSelectorRequirement{{Key: corev1.LabelHostname, Operator: corev1.NodeSelectorOpIn, Values: []string{node}}},
	}}}}
}

// NodeName returns the node that holds v, or "" if its affinity does not have
// the form that NodeAffinity returns.
func NodeName(v *corev1.PersistentVolume) string {
	a := v.Spec.NodeAffinity
	if a == nil || a.Required == nil || len(a.Required.NodeSelectorTerms) != 1 {
		return ""
	}
	term := a.Required.NodeSelectorTerms[0]
	if len(term.MatchExpressions) != 1 || len(term.MatchFields) != 0 {
		return ""
	}
	if e := term.MatchExpressions[0]; e.Key == corev1.LabelHostname && e.Operator == corev1.NodeSelectorOpIn && len(e.Values) == 1 {
		return e.Values[0]
	}
	return ""
}

// IsBound reports whether v and c refer to each other. v may be nil.
func IsBound(v *corev1.PersistentVolume, c *corev1.PersistentVolumeClaim) bool {
	if v == nil || v.Spec.ClaimRef == nil {
		return false
	}
	ref := v.Spec.ClaimRef
	return c.Spec.VolumeName == v.Name && ref.UID == c.UID && ref.Namespace == c.Namespace && ref.Name == c.Name
}

// IsClaimed reports whether v is or was bound, rather than free or only
// reserved for a claim name.
func IsClaimed(v *corev1.PersistentVolume) bool {
	return v.Spec.ClaimRef != nil && v.Spec.ClaimRef.UID != ""
}

// ShouldDelete reports whether v's data is to be deleted.
func ShouldDelete(v *corev1.PersistentVolume) bool {
	return IsClaimed(v) && v.Status.Phase == corev1.VolumeReleased && v.Spec.PersistentVolumeReclaimPolicy == corev1.PersistentVolumeReclaimDelete
}

// GetClaimClass returns the StorageClass that c asks for. As in Kubernetes, the
// deprecated annotation takes precedence over the field.
func GetClaimClass(c *corev1.PersistentVolumeClaim) string {
	class, isAnnotated := c.Annotations[corev1.BetaStorageClassAnnotation]
	if !isAnnotated && c.Spec.StorageClassName != nil {
		return *c.Spec.StorageClassName
	}
	return class
}

// ClaimNames returns the claims that a pod uses, without duplicates.
func ClaimNames(spec *corev1.PodSpec) []string {
	var names []string
	for i := range spec.Volumes {
		if c := spec.Volumes[i].PersistentVolumeClaim; c != nil && !slices.Contains(names, c.ClaimName) {
			names = append(names, c.ClaimName)
		}
	}
	return names
}

// HoldsClaim reports whether a pod blocks the deletion of a claim in its namespace.
func HoldsClaim(pod *corev1.Pod, claim string) bool {
	return pod.Spec.NodeName != "" && slices.Contains(ClaimNames(&pod.Spec), claim)
}
