package admission

import (
	"strings"

	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/api/validate/content"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/volume"
)

var storageClassStrategy = strategy{
	kind: api.StorageClass,
	defaults: func(t tree) {
		t.init("reclaimPolicy", "Delete")
		t.init("volumeBindingMode", "Immediate")
	},
	validate: typed(func(p *problems, c *storagev1.StorageClass) {
		p.requireName(".provisioner", strings.ToLower(c.Provisioner), content.IsLabelKey)
		rejectEmpty(p, ".volumeBindingMode", c.VolumeBindingMode)
		p.oneOf(".reclaimPolicy", string(deref(c.ReclaimPolicy)), "Delete", "Retain")
		if _, ok := c.Parameters[""]; ok {
			p.invalid(".parameters", "keys must not be empty")
		}
	}),
	update: typedUpdate(func(p *problems, n, o *storagev1.StorageClass) {
		p.fixed(".provisioner", n.Provisioner, o.Provisioner)
		p.fixed(".parameters", n.Parameters, o.Parameters)
		p.fixed(".reclaimPolicy", n.ReclaimPolicy, o.ReclaimPolicy)
		p.fixed(".volumeBindingMode", n.VolumeBindingMode, o.VolumeBindingMode)
	}),
	supported: `
allowVolumeExpansion
parameters.*
provisioner
reclaimPolicy
volumeBindingMode`,
}

// IsBuiltInStorageClass reports whether o has the name of the class that the server creates.
func IsBuiltInStorageClass(o object.Object) bool {
	return api.StorageClass.Is(o) && o.Name() == volume.DefaultClass
}
