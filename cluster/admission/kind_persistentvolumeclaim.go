package admission

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cluster/api"
)

var claimStrategy = strategy{
	kind:     api.PersistentVolumeClaim,
	defaults: inSpec(defaultClaimSpec),
	validate: typed(func(p *problems, c *corev1.PersistentVolumeClaim) {
		p.warnClassAnnotation(c.Annotations)
		p.validateClaimSpec(".spec", &c.Spec)
	}),
	update: typedUpdate((*problems).validateClaimUpdate),
	status: typedUpdate(func(p *problems, c, _ *corev1.PersistentVolumeClaim) {
		if size := c.Status.Capacity.Storage(); size.Sign() < 0 {
			p.invalid(".status.capacity.storage", "must not be negative, got %s", size)
		}
	}),
	supported: claimFields,
	refusals:  []refusal{refuseBlockMode("")},
}

// claimFields are the supported fields of a claim and of a claim template.
const claimFields = `
spec.accessModes[]
spec.resources.*
spec.selector.*
spec.storageClassName
spec.volumeMode = Filesystem
spec.volumeName`

func refuseBlockMode(at string) refusal {
	return refusal{at + ".spec.volumeMode", "Block", api.CodeUnsupported, "not supported by Writ: volumeMode Block", "use Filesystem" + orTargetKube}
}

func defaultClaimSpec(spec tree) { spec.init("volumeMode", "Filesystem") }

// validateClaimSpec checks what is asked of a persistent volume.
func (p *problems) validateClaimSpec(at string, c *corev1.PersistentVolumeClaimSpec) {
	rejectEmpty(p, at+".volumeMode", c.VolumeMode)
	p.validateAccessModes(at+".accessModes", c.AccessModes)
	if q, ok := c.Resources.Requests[corev1.ResourceStorage]; !ok {
		p.add(api.CodeRequired, at+".resources.requests.storage", "set a size, such as 10Gi", "is required")
	} else if q.Sign() <= 0 {
		p.invalid(at+".resources.requests.storage", "must be greater than 0, got %s", q.String())
	}
	if c.StorageClassName != nil && *c.StorageClassName != "" {
		p.validateFormat(at+".storageClassName", *c.StorageClassName, validation.IsDNS1123Subdomain)
	}
	p.validateLabelSelector(at+".selector", c.Selector)
}

func (p *problems) validateAccessModes(at string, modes []corev1.PersistentVolumeAccessMode) {
	if len(modes) == 0 {
		p.add(api.CodeRequired, at, "use [ReadWriteOnce]", "must have an access mode")
	}
	if slices.Contains(modes, corev1.ReadWriteOncePod) && len(slices.Compact(slices.Clone(modes))) > 1 {
		p.add(api.CodeImmutable, at, "keep one", "ReadWriteOncePod cannot be combined with other access modes")
	}
}

// validateClaimUpdate permits setting the volume and the class once, and
// resizing a bound claim.
func (p *problems) validateClaimUpdate(n, o *corev1.PersistentVolumeClaim) {
	was := o.Spec.DeepCopy()
	was.VolumeName = cmp.Or(was.VolumeName, n.Spec.VolumeName)
	was.StorageClassName = cmp.Or(was.StorageClassName, n.Spec.StorageClassName)
	if o.Status.Phase == corev1.ClaimBound && was.Resources.Requests != nil {
		size := n.Spec.Resources.Requests.Storage()
		if capacity := o.Status.Capacity.Storage(); size.Cmp(*was.Resources.Requests.Storage()) < 0 && size.Cmp(*capacity) <= 0 {
			p.add(api.CodeInvalid, ".spec.resources.requests.storage", "keep the size, or copy the data to a new claim", "a volume cannot shrink: its capacity is %s", capacity)
		}
		was.Resources.Requests[corev1.ResourceStorage] = *size
	}
	p.fixed(".spec", n.Spec, *was)
}
