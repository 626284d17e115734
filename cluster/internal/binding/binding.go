// Package binding chooses the volume for a claim. The scheduler binds a claim
// in the transaction that binds its first pod, and the storage controller binds
// the others. Both write claim and volume together, conditional on the versions
// that they read, so a volume is never given to two claims.
package binding

import (
	"context"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/volume"
)

// noProvisioner marks a StorageClass whose volumes are all created by hand.
const noProvisioner = "kubernetes.io/no-provisioner"

// Objects are the storage objects of a cluster.
type Objects struct {
	Claims  []*corev1.PersistentVolumeClaim
	Volumes []*corev1.PersistentVolume
	Classes []*storagev1.StorageClass
}

// Load reads claims before volumes, so the volume of a bound claim is present.
func Load(ctx context.Context, c api.Client) (o Objects, err error) {
	if o.Claims, err = controller.List[corev1.PersistentVolumeClaim](ctx, c, api.PersistentVolumeClaim, ""); err != nil {
		return o, err
	}
	if o.Volumes, err = controller.List[corev1.PersistentVolume](ctx, c, api.PersistentVolume, ""); err != nil {
		return o, err
	}
	o.Classes, err = controller.List[storagev1.StorageClass](ctx, c, api.StorageClass, "")
	return o, err
}

// Index finds bindings. It never modifies the objects that it was made from.
type Index struct {
	claims  map[types.NamespacedName]*corev1.PersistentVolumeClaim
	volumes map[string]*corev1.PersistentVolume
	classes map[string]*storagev1.StorageClass
	// candidates are the volumes that no claim can have by naming them.
	candidates []*corev1.PersistentVolume
}

// NewIndex indexes o.
func NewIndex(o Objects) *Index {
	x := &Index{
		claims:  map[types.NamespacedName]*corev1.PersistentVolumeClaim{},
		volumes: map[string]*corev1.PersistentVolume{},
		classes: map[string]*storagev1.StorageClass{},
	}
	named := map[string][]*corev1.PersistentVolumeClaim{}
	for _, c := range o.Claims {
		x.claims[types.NamespacedName{Namespace: c.Namespace, Name: c.Name}] = c
		named[c.Spec.VolumeName] = append(named[c.Spec.VolumeName], c)
	}
	for _, v := range o.Volumes {
		if v.Spec.ClaimRef == nil && v.Status.Phase != corev1.VolumeAvailable {
			// A volume applied together with its claim must win over provisioning.
			v = v.DeepCopy()
			v.Status.Phase = corev1.VolumeAvailable
		}
		x.volumes[v.Name] = v
		// A claim that cannot have the volume must not keep it from one that can.
		if !slices.ContainsFunc(named[v.Name], func(c *corev1.PersistentVolumeClaim) bool {
			return volume.IsBound(v, c) || validateNamedVolume(v, c) == nil
		}) {
			x.candidates = append(x.candidates, v)
		}
	}
	for _, c := range o.Classes {
		x.classes[c.Name] = c
	}
	return x
}

// Claim returns a claim, or nil.
func (x *Index) Claim(namespace, name string) *corev1.PersistentVolumeClaim {
	return x.claims[types.NamespacedName{Namespace: namespace, Name: name}]
}

// BoundVolume returns the volume that c is bound to, or nil.
func (x *Index) BoundVolume(c *corev1.PersistentVolumeClaim) *corev1.PersistentVolume {
	if v := x.volumes[c.Spec.VolumeName]; volume.IsBound(v, c) {
		return v
	}
	return nil
}

// WaitsForConsumer reports whether c is bound only once a pod uses it.
func (x *Index) WaitsForConsumer(c *corev1.PersistentVolumeClaim) bool {
	class := x.classes[volume.GetClaimClass(c)]
	return class != nil && class.VolumeBindingMode != nil && *class.VolumeBindingMode == storagev1.VolumeBindingWaitForFirstConsumer &&
		c.Spec.VolumeName == "" && x.findReserved(c) == nil
}

// Binding is a claim and its volume as they are to be written.
type Binding struct {
	Claim  *corev1.PersistentVolumeClaim
	Volume *corev1.PersistentVolume
}

// ErrNeedsNode means that a volume can be provisioned once a node is chosen.
var ErrNeedsNode = errors.New("no node is ready to hold the volume; start a node agent")

// Find chooses a volume for the unbound claim c: the one that is pre-bound to
// it, wherever that is; else the smallest match on node, or on any node if that
// is empty; else a new one. Volumes in taken are skipped. The error names the
// cause and the remedy.
func (x *Index) Find(c *corev1.PersistentVolumeClaim, node string, taken []Binding) (Binding, error) {
	v, err := x.findExisting(c, node, taken)
	if v == nil && err == nil {
		v, err = x.provision(c, node)
	}
	if err != nil {
		return Binding{}, err
	}
	b := Binding{c.DeepCopy(), v.DeepCopy()}
	b.Claim.Spec.VolumeName = v.Name
	b.Volume.Spec.ClaimRef = &corev1.ObjectReference{APIVersion: "v1", Kind: api.PersistentVolumeClaim.Kind, Namespace: c.Namespace, Name: c.Name, UID: c.UID}
	return b, nil
}

func (x *Index) findExisting(c *corev1.PersistentVolumeClaim, node string, taken []Binding) (*corev1.PersistentVolume, error) {
	if name := c.Spec.VolumeName; name != "" {
		return x.volumes[name], validateNamedVolume(x.volumes[name], c)
	}
	if v := x.findReserved(c); v != nil {
		return v, validateNamedVolume(v, c)
	}
	if err := api.CheckClaimHold(&c.ObjectMeta); err != nil {
		return nil, err
	}

	candidates := slices.DeleteFunc(slices.Clone(x.candidates), func(v *corev1.PersistentVolume) bool {
		return node != "" && volume.NodeName(v) != node ||
			slices.ContainsFunc(taken, func(b Binding) bool { return b.Volume.Name == v.Name })
	})
	return findSmallestMatch(c, candidates)
}

// findReserved returns the volume whose claimRef names c, or nil.
func (x *Index) findReserved(c *corev1.PersistentVolumeClaim) *corev1.PersistentVolume {
	for _, v := range x.candidates {
		if isReservedFor(v, c) {
			return v
		}
	}
	return nil
}

func validateNamedVolume(v *corev1.PersistentVolume, c *corev1.PersistentVolumeClaim) error {
	if v == nil {
		return fmt.Errorf("PersistentVolume %q not found; create it, or recreate the claim without volumeName", c.Spec.VolumeName)
	}
	switch ref, class := v.Spec.ClaimRef, getVolumeClass(v); {
	case ref != nil && ref.Namespace != c.Namespace:
		return fmt.Errorf("PersistentVolume %q belongs to another claim; an administrator can set its spec.claimRef to this one", v.Name)
	case v.DeletionTimestamp != nil:
		return fmt.Errorf("PersistentVolume %q is being deleted; use another volume", v.Name)
	case ref != nil && !isReservedFor(v, c):
		return fmt.Errorf("PersistentVolume %q belongs to another claim (%s/%s); once it is Released, remove its spec.claimRef", v.Name, ref.Namespace, ref.Name)
	case v.Spec.Capacity.Storage().Cmp(*c.Spec.Resources.Requests.Storage()) < 0:
		return fmt.Errorf("PersistentVolume %q has only %s; raise its capacity or request less", v.Name, v.Spec.Capacity.Storage())
	case !hasAccessModes(v, c):
		return fmt.Errorf("PersistentVolume %q has access modes %v; add the claim's to it", v.Name, v.Spec.AccessModes)
	case ref == nil && class != volume.GetClaimClass(c):
		return fmt.Errorf("PersistentVolume %q has storageClassName %q; use the same in the claim", v.Name, class)
	}
	return nil
}

func (x *Index) provision(c *corev1.PersistentVolumeClaim, node string) (*corev1.PersistentVolume, error) {
	name := volume.GetClaimClass(c)
	class := x.classes[name]
	switch {
	case name == "" || class != nil && class.Provisioner == noProvisioner:
		return nil, fmt.Errorf("no available PersistentVolume matches its class, size, access modes and selector; create one, or use storageClassName %q", volume.DefaultClass)
	case class == nil:
		return nil, fmt.Errorf("StorageClass %q not found; create it with provisioner %s, or omit storageClassName", name, volume.Provisioner)
	case class.Provisioner != volume.Provisioner:
		return nil, fmt.Errorf("StorageClass %q has unsupported provisioner %q; use %s, or --target kube", name, class.Provisioner, volume.Provisioner)
	case c.Spec.Selector != nil:
		return nil, errors.New("no available PersistentVolume matches its selector; create one, or omit the selector to have one provisioned")
	case node == "":
		return nil, ErrNeedsNode
	}
	id := "pvc-" + string(c.UID)
	v := &corev1.PersistentVolume{
		Name: id, Annotations: map[string]string{volume.ProvisionedByAnnotation: volume.Provisioner},
		Spec: corev1.PersistentVolumeSpec{
			AccessModes:            c.Spec.AccessModes,
			Capacity:               corev1.ResourceList{corev1.ResourceStorage: *c.Spec.Resources.Requests.Storage()},
			NodeAffinity:           volume.NodeAffinity(node),
			PersistentVolumeSource: corev1.PersistentVolumeSource{Local: &corev1.LocalVolumeSource{Path: volume.PathPrefix + id}},
			StorageClassName:       name,
		},
	}
	if class.ReclaimPolicy != nil {
		v.Spec.PersistentVolumeReclaimPolicy = *class.ReclaimPolicy
	}
	return v, nil
}

// Assume makes later calls see b as written.
func (x *Index) Assume(b Binding) {
	x.claims[types.NamespacedName{Namespace: b.Claim.Namespace, Name: b.Claim.Name}] = b.Claim
	x.volumes[b.Volume.Name] = b.Volume
	x.candidates = slices.DeleteFunc(x.candidates, func(v *corev1.PersistentVolume) bool { return v.Name == b.Volume.Name })
}

// Operations returns the writes of b, which belong in one transaction.
func (b Binding) Operations() ([]api.Operation, error) {
	claim, err := controller.UpdateOperation(api.PersistentVolumeClaim, b.Claim)
	if err != nil {
		return nil, err
	}
	write := controller.UpdateOperation
	if b.Volume.UID == "" {
		write = controller.CreateOperation
	}
	op, err := write(api.PersistentVolume, b.Volume)
	return []api.Operation{claim, op}, err
}
