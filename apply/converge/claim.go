package converge

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/volume"
	"github.com/writ-dev/writ/internal/podstate"
)

const reasonFirstConsumer = "WaitForFirstConsumer"

// selectedNodeAnnotation is set by Kubernetes' scheduler to start provisioning.
const selectedNodeAnnotation = "volume.kubernetes.io/selected-node"

// evaluateClaim follows kstatus, except for an unused claim with delayed binding:
// waiting for that would never end.
func evaluateClaim(o object.Object, v View) (Status, error) {
	s, err := computeKstatus(o)
	if err != nil {
		return s, err
	}
	c, err := api.Decode[corev1.PersistentVolumeClaim](o)
	if err != nil {
		return s, err
	}
	class, named := FindStorageClass(o)
	switch {
	case s.State == Done:
		s = evaluateBoundClaim(c)
	case c.Status.Phase == corev1.ClaimLost:
		s = Status{Stuck, "ClaimLost", "has lost its volume " + c.Spec.VolumeName}
	case c.Spec.VolumeName != "":
		s.Message = "waiting to be bound to volume " + c.Spec.VolumeName
	case !named:
		s.Message = "waiting for a volume; it has no storage class"
	case c.Annotations[selectedNodeAnnotation] == "" && v.delaysBinding(c, class) && !v.hasConsumer(c):
		s = Status{Done, reasonFirstConsumer, "will be bound when a pod uses it"}
	default:
		s.Message = "waiting for a volume of storage class " + class.Name
	}
	return s, nil
}

// evaluateBoundClaim does not wait for growth, which some drivers complete only when a pod starts.
func evaluateBoundClaim(c *corev1.PersistentVolumeClaim) Status {
	size := c.Status.Capacity.Storage()
	wanted := c.Spec.Resources.Requests.Storage()
	if size.IsZero() || size.Cmp(*wanted) >= 0 {
		return Status{Done, "", "bound"}
	}

	progress := "its volume has " + size.String() + " of " + wanted.String()
	for _, condition := range c.Status.Conditions {
		isError := condition.Type == corev1.PersistentVolumeClaimControllerResizeError || condition.Type == corev1.PersistentVolumeClaimNodeResizeError
		if isError && condition.Status == corev1.ConditionTrue {
			return Status{Stuck, string(condition.Type), progress + ": " + condition.Message}
		}
	}
	return Unverified(progress + " so far")
}

// FindStorageClass returns the StorageClass that a View needs for o, if o is an
// unbound claim that names one.
func FindStorageClass(o object.Object) (object.Key, bool) {
	if o.IsZero() || !api.PersistentVolumeClaim.Is(o) {
		return object.Key{}, false
	}
	c, err := api.Decode[corev1.PersistentVolumeClaim](o)
	if err != nil {
		return object.Key{}, false
	}
	name := volume.GetClaimClass(c)
	return api.StorageClass.Key("", name), name != "" && c.Status.Phase != corev1.ClaimBound
}

// delaysBinding falls back on the claim's Events, because users with rights in
// one namespace cannot read StorageClasses.
func (v View) delaysBinding(c *corev1.PersistentVolumeClaim, class object.Key) bool {
	for _, o := range v.Objects {
		if o.Key() == class {
			sc, err := api.Decode[storagev1.StorageClass](o)
			return err == nil && sc.VolumeBindingMode != nil && *sc.VolumeBindingMode == storagev1.VolumeBindingWaitForFirstConsumer
		}
	}
	return containsMatch(v, api.EventKind, c.Namespace, func(e *corev1.Event) bool {
		return e.Reason == reasonFirstConsumer && e.InvolvedObject.UID == c.UID
	})
}

func (v View) hasConsumer(c *corev1.PersistentVolumeClaim) bool {
	return containsMatch(v, api.Pod, c.Namespace, func(p *corev1.Pod) bool {
		active := p.DeletionTimestamp == nil && !podstate.Ended(p)
		return active && slices.ContainsFunc(p.Spec.Volumes, func(x corev1.Volume) bool {
			return x.PersistentVolumeClaim != nil && x.PersistentVolumeClaim.ClaimName == c.Name
		})
	})
}

func containsMatch[T any](v View, kind api.Kind, namespace string, match func(*T) bool) bool {
	return slices.ContainsFunc(v.Objects, func(o object.Object) bool {
		if !kind.Is(o) || o.Namespace() != namespace {
			return false
		}
		typed, err := api.Decode[T](o)
		return err == nil && match(typed)
	})
}
