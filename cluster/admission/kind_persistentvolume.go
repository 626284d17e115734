package admission

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/volume"
)

var persistentVolumeStrategy = strategy{
	kind: api.PersistentVolume,
	defaults: inSpec(func(spec tree) {
		spec.fill("persistentVolumeReclaimPolicy", "Retain")
		spec.init("volumeMode", "Filesystem")
	}),
	validate: typed((*problems).validatePersistentVolume),
	update: typedUpdate(func(p *problems, n, o *corev1.PersistentVolume) {
		p.fixed(".spec", n.Spec.PersistentVolumeSource, o.Spec.PersistentVolumeSource)
		p.fixed(".spec.volumeMode", n.Spec.VolumeMode, o.Spec.VolumeMode)
		if hasMoved := volume.NodeName(n) != "" && slices.Contains(volume.ListStale(n), volume.NodeName(o)); o.Spec.NodeAffinity != nil && !hasMoved {
			p.fixed(".spec.nodeAffinity", n.Spec.NodeAffinity, o.Spec.NodeAffinity)
		}
	}),
	supported: `
spec.accessModes[]
spec.capacity.*
spec.claimRef.*
spec.local.path
spec.nodeAffinity.*
spec.persistentVolumeReclaimPolicy = Retain Delete
spec.storageClassName
spec.volumeMode = Filesystem`,
	refusals: []refusal{
		{".spec.hostPath", "", api.CodeHostAccess, "not supported by Writ: hostPath volumes", "use a claim of the default StorageClass"},
		refuseBlockMode(""),
	},
	restrict: typed((*problems).restrictPersistentVolume),
}

// restrictPersistentVolume confines a volume to its own directory on one node.
func (p *problems) restrictPersistentVolume(v *corev1.PersistentVolume) {
	if v.Spec.Local == nil {
		return
	}
	if want := volume.PathPrefix + v.Name; v.Spec.Local.Path != want {
		p.add(api.CodeHostAccess, ".spec.local.path", "use "+want+", a directory that the node manages"+orTargetKube, "not supported by Writ: local volumes at a host path")
	}
	if v.Spec.NodeAffinity != nil && volume.NodeName(v) == "" {
		p.add(api.CodeUnsupported, ".spec.nodeAffinity", "use the single expression "+corev1.LabelHostname+" In [NODE]", "not supported by Writ: a local volume that does not name exactly one node")
	}
}

func (p *problems) validatePersistentVolume(v *corev1.PersistentVolume) {
	rejectEmpty(p, ".spec.volumeMode", v.Spec.VolumeMode)
	p.validateAccessModes(".spec.accessModes", v.Spec.AccessModes)
	p.validateOptional(".spec.storageClassName", v.Spec.StorageClassName, validation.IsDNS1123Subdomain)
	if len(v.Spec.Capacity) > 1 {
		p.invalid(".spec.capacity", "must have only storage")
	}
	if q, ok := v.Spec.Capacity[corev1.ResourceStorage]; !ok {
		p.add(api.CodeRequired, ".spec.capacity.storage", "set a size, such as 10Gi", "is required")
	} else if q.Sign() <= 0 {
		p.invalid(".spec.capacity.storage", "must be greater than 0, got %s", q.String())
	}
	sources := members(&v.Spec.PersistentVolumeSource)
	p.requireOne(".spec", sources)
	p.warnRemovedVolume(".spec", sources)
	p.warnClassAnnotation(v.Annotations)
	if n := v.Spec.NFS; n != nil {
		p.validateNFS(".spec.nfs", n)
	}
	if n := v.Spec.NodeAffinity; n != nil && n.Required == nil {
		p.required(".spec.nodeAffinity.required", "")
	} else if n != nil {
		p.validateNodeSelector(".spec.nodeAffinity.required", n.Required)
	}
	if h := v.Spec.HostPath; h != nil {
		p.validateHostPath(".spec.hostPath.path", h.Path)
	}
	if l := v.Spec.Local; l != nil {
		p.validateHostPath(".spec.local.path", l.Path)
	}
	if l := v.Spec.Local; l != nil && v.Spec.NodeAffinity == nil {
		p.add(api.CodeRequired, ".spec.nodeAffinity", "select the node that holds the volume", "is required for a local volume")
	}
}
