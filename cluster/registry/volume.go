package registry

import (
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/quota"
	"github.com/writ-dev/writ/cluster/volume"
)

// bootstrapStorageClass creates the built-in StorageClass if it is absent.
func (c *Client) bootstrapStorageClass(ctx context.Context) error {
	o, err := api.Encode(api.StorageClass, &storagev1.StorageClass{
		Name: volume.DefaultClass, Annotations: map[string]string{DefaultStorageClassAnnotation: "true"},
		Provisioner:          volume.Provisioner,
		VolumeBindingMode:    new(storagev1.VolumeBindingWaitForFirstConsumer),
		AllowVolumeExpansion: new(true),
	})
	if err != nil {
		return err
	}
	if _, err := c.Create(ctx, o); err != nil && !apierrors.IsAlreadyExists(err) {
		return fmt.Errorf("create StorageClass %s: %w", volume.DefaultClass, err)
	}
	return nil
}

// ensureFinalizer adds a finalizer unless the object is being deleted.
func ensureFinalizer(tree map[string]any, name string) {
	m := metadata(tree)
	if list, _ := m["finalizers"].([]any); m["deletionTimestamp"] == nil && !slices.Contains(list, any(name)) {
		m["finalizers"] = append(list, name)
	}
}

func (t *tx) prepareClaim(tree map[string]any) error {
	ensureFinalizer(tree, volume.ClaimFinalizer)

	unverified, _ := listUnverifiedNodes(t.get)
	volumeName, _ := child(tree, "spec")["volumeName"].(string)
	if len(unverified) > 0 && volumeName == "" {
		child(metadata(tree), "annotations")[api.AnnotationHeld] = api.HoldNotCompared
	}
	return t.setDefaultStorageClass(tree)
}

func (t *tx) carryClaim(tree, was map[string]any) {
	ensureFinalizer(tree, volume.ClaimFinalizer)
	carrySpecFields(tree, was, "volumeName", "storageClassName")
}

func (t *tx) prepareVolume(tree map[string]any) error {
	ensureFinalizer(tree, volume.Finalizer)
	return nil
}

func (t *tx) carryVolume(tree, was map[string]any) {
	ensureFinalizer(tree, volume.Finalizer)
	carryAnnotation(volume.StateAnnotation)(t, tree, was)
}

// isUnusedStorage reports whether o is a claim or volume that only its protection
// finalizer holds, although nothing uses it.
func (t *tx) isUnusedStorage(o object.Object) bool {
	if api.PersistentVolume.Is(o) && slices.Equal(o.Meta().Finalizers, []string{volume.Finalizer}) {
		v, err := api.Decode[corev1.PersistentVolume](o)
		return err == nil && (!volume.IsClaimed(v) || v.Status.Phase == corev1.VolumeReleased && !volume.ShouldDelete(v))
	}
	if !api.PersistentVolumeClaim.Is(o) || !slices.Equal(o.Meta().Finalizers, []string{volume.ClaimFinalizer}) {
		return false
	}
	for p := range t.each("", api.Pod.Kind, o.Namespace()) {
		if pod, err := api.Decode[corev1.Pod](p); err != nil || volume.HoldsClaim(pod, o.Name()) {
			return false
		}
	}
	return true
}

// keepReplacedClaims orphans the claims of a StatefulSet that one transaction
// deletes and creates again, as an apply does for an immutable field. Under
// whenDeleted: Delete, that edit would otherwise destroy their data.
func (t *tx) keepReplacedClaims(tree map[string]any) error {
	namespace, _ := metadata(tree)["namespace"].(string)
	s := t.staged[api.StatefulSet.Key(namespace, treeName(tree))]
	if s == nil || s.live.IsZero() || !s.next.IsZero() || metadata(tree)["uid"] == s.live.Meta().UID {
		return nil
	}
	for _, o := range t.dependents(s.live) {
		if api.PersistentVolumeClaim.Is(o) {
			t.disown(o, s.live.Meta().UID)
		}
	}
	return nil
}

// keepGrownSize raises the request in the tree of a provisioned claim to the live one, so
// that a rollback of the instance's parameters succeeds.
func (t *tx) keepGrownSize(o object.Object, tree map[string]any) {
	if !api.PersistentVolumeClaim.Is(o) {
		return
	}
	live := access.Find[corev1.PersistentVolumeClaim](view{t}, o.Key())
	next, err := api.Decode[corev1.PersistentVolumeClaim](o)
	if live == nil || err != nil {
		return // admission reports an invalid one
	}

	if size := live.Spec.Resources.Requests.Storage(); size.Cmp(*next.Spec.Resources.Requests.Storage()) > 0 {
		setClaimSize(tree, size)
		t.keptSizes = append(t.keptSizes, fmt.Sprintf("%s keeps the size %s, because volumes cannot shrink", o.Key(), size))
	}
}

// validateClaim checks the size of a new or resized claim.
func (t *tx) validateClaim(o, old object.Object) error {
	claim, err := api.Decode[corev1.PersistentVolumeClaim](o)
	if err != nil {
		return apierrors.NewInternalError(err)
	}
	if !old.IsZero() {
		was, err := api.Decode[corev1.PersistentVolumeClaim](old)
		if err != nil {
			return apierrors.NewInternalError(err)
		}
		if claim.Spec.Resources.Requests.Storage().Cmp(*was.Spec.Resources.Requests.Storage()) <= 0 {
			return nil
		}
		if err := t.validateExpansion(claim); err != nil {
			return err
		}
	}
	ranges, err := t.listLimitRanges(o.Namespace())
	if err != nil {
		return err
	}
	if err := quota.ValidateClaim(&claim.Spec, ranges); err != nil {
		return apierrors.NewForbidden(resourceOf(api.PersistentVolumeClaim), o.Name(), err)
	}
	return nil
}

// restrictNodeVolumeUpdate lets a node change only the state annotation of its
// own volumes. Authorization cannot check that: it does not see the object.
func (t *tx) restrictNodeVolumeUpdate(o, old object.Object) error {
	node, isNode := strings.CutPrefix(t.u.Name, "system:node:")
	if !isNode || old.IsZero() {
		return nil
	}
	var versions [2]*corev1.PersistentVolume
	for i, version := range []object.Object{old, o} {
		v, err := api.Decode[corev1.PersistentVolume](version)
		if err != nil {
			return apierrors.NewInternalError(err)
		}
		v = v.DeepCopy()
		v.ResourceVersion, v.ManagedFields = "", nil
		delete(v.Annotations, volume.StateAnnotation)
		versions[i] = v
	}
	if volume.NodeName(versions[0]) != node || !equality.Semantic.DeepEqual(versions[0], versions[1]) {
		return apierrors.NewForbidden(resourceOf(api.PersistentVolume), o.Name(), fmt.Errorf("node %q may only set %s on its own volumes", node, volume.StateAnnotation))
	}
	return nil
}
