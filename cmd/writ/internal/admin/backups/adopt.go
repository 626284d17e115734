package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/health"
	"github.com/writ-dev/writ/cluster/volume"
	"github.com/writ-dev/writ/internal/podstate"
)

// Adopting data changes only objects: no directory is copied, replaced or deleted.

// adoptClaim gives the claim of the options the data that a node has for it.
func (r *restorer) adoptClaim(ctx context.Context) error {
	copies := slices.DeleteFunc(slices.Clone(r.result.Unexpected), func(d health.UnexpectedData) bool {
		return d.Claim != r.o.Claim || r.o.Node != "" && d.Node != r.o.Node
	})

	switch len(copies) {
	case 0:
		return fmt.Errorf("no node has reported other data of the claim %q, given as NAMESPACE/NAME; 'writ status' lists such data, and the nodes that do not answer", r.o.Claim)
	case 1:
		return r.adoptData(ctx, copies[0])
	}
	return fmt.Errorf("the claim %s has %d copies; choose a node with --node, and move any other copy there out of its volume directory", r.o.Claim, len(copies))
}

// adoptAll uses the data that is the only copy of its claim, and goes on after a failure.
func (r *restorer) adoptAll(ctx context.Context) (errs error) {
	all := slices.Clone(r.result.Unexpected)
	for _, d := range all {
		isRival := func(other health.UnexpectedData) bool { return other != d && other.Subject() == d.Subject() }

		var err error
		if r.isOnNode(d.Volume, d.ExpectedNode) || slices.ContainsFunc(all, isRival) {
			err = errors.New("it has several copies; choose one with --claim and --node")
		} else {
			err = r.adoptData(ctx, d)
		}
		if err != nil {
			errs = errors.Join(errs, fmt.Errorf("use the data of %s on node %s: %w", d.Subject(), d.Node, err))
		}
	}
	return errs
}

func (r *restorer) adoptData(ctx context.Context, d health.UnexpectedData) error {
	adopt := r.adoptMovedVolume
	if d.ExpectedNode == "" {
		adopt = r.adoptLostVolume
	}
	if err := adopt(ctx, d); err != nil {
		return err
	}

	placed := PlacedVolume{Name: d.Volume, Node: d.Node, description: d.Subject()}
	if r.o.As != "" {
		placed.description += " as " + r.o.As
	}
	r.result.Adopted = append(r.result.Adopted, placed)
	r.result.Unexpected = slices.DeleteFunc(r.result.Unexpected, func(other health.UnexpectedData) bool { return other == d })
	return r.releaseClaim(ctx, d.Claim)
}

// adoptMovedVolume gives a volume to the node that has its data, and replaces its pods.
func (r *restorer) adoptMovedVolume(ctx context.Context, d health.UnexpectedData) error {
	if r.o.As != "" {
		return fmt.Errorf("the copy on node %s belongs to the claim's own volume; omit --as", d.Node)
	}
	v, err := controller.Get[corev1.PersistentVolume](ctx, r.client, api.PersistentVolume.Key("", d.Volume))
	if err != nil {
		return err
	}
	if target := volume.MoveTarget(v); target != "" {
		return fmt.Errorf("it is moving to node %s; wait for that, or cancel it as 'writ status' shows", target)
	}

	// The affinity can change only with the old node listed as stale. The same transaction
	// removes that entry, because the server would delete the copy there.
	v = v.DeepCopy()
	previous := volume.NodeName(v)
	volume.Reassign(v, d.Node)
	metav1.SetMetaDataAnnotation(&v.ObjectMeta, volume.StateAnnotation, volume.StateCreated)
	reassign, err := controller.UpdateOperation(api.PersistentVolume, v.DeepCopy())
	if err != nil {
		return err
	}
	volume.SetStale(v, previous, false)
	keepOldCopy, err := controller.UpdateOperation(api.PersistentVolume, v)
	if err != nil {
		return err
	}

	deletions, err := r.planPodDeletions(ctx, v)
	if err != nil {
		return err
	}
	operations := append([]api.Operation{reassign, keepOldCopy}, deletions...)
	if _, err := r.client.Transact(ctx, api.Transaction{Operations: operations}); err != nil {
		return err
	}

	if r.isOnNode(v.Name, previous) {
		r.ui.Step("note", "node %s keeps its copy of %s, which 'writ status' reports until you move it aside", previous, d.Subject())
	}
	return nil
}

// planPodDeletions removes the pods that use v on another node, so that their controllers
// create them where it is.
func (r *restorer) planPodDeletions(ctx context.Context, v *corev1.PersistentVolume) (deletions []api.Operation, _ error) {
	if !volume.IsClaimed(v) {
		return nil, nil
	}
	list, err := r.client.List(ctx, api.Pod, api.ListOptions{Namespace: v.Spec.ClaimRef.Namespace})
	if err != nil {
		return nil, err
	}

	for _, o := range list.Items {
		p, err := api.Decode[corev1.Pod](o)
		if err != nil {
			return nil, err
		}

		isElsewhere := p.Spec.NodeName != "" && p.Spec.NodeName != volume.NodeName(v)
		hasEnded := podstate.Ended(p)
		if !volume.IsUsedBy(v, p) || !isElsewhere || hasEnded || p.DeletionTimestamp != nil {
			continue
		}
		if metav1.GetControllerOf(p) == nil {
			return nil, fmt.Errorf("pod %s/%s uses it on node %s, and has no controller to replace it; delete it first", p.Namespace, p.Name, p.Spec.NodeName)
		}
		deletions = append(deletions, controller.DeleteOperation(o))
	}
	return deletions, nil
}

// adoptLostVolume creates the objects of a volume that was created after the backup.
func (r *restorer) adoptLostVolume(ctx context.Context, d health.UnexpectedData) error {
	record := d.Record
	if record == nil {
		return errors.New("its node has no record of its claim; " + d.Remedy())
	}

	name := cmp.Or(r.o.As, record.Claim)
	size := corev1.ResourceList{corev1.ResourceStorage: record.Size}
	v := &corev1.PersistentVolume{
		Name: d.Volume,
		Spec: corev1.PersistentVolumeSpec{
			Capacity: size, AccessModes: record.AccessModes, StorageClassName: record.StorageClass, PersistentVolumeReclaimPolicy: record.ReclaimPolicy,
		},
	}
	claim := linkClaim(v, d.Node, name, &corev1.PersistentVolumeClaim{
		Namespace: record.Namespace, Name: record.Claim, Labels: record.Labels,
		Spec: corev1.PersistentVolumeClaimSpec{
			AccessModes: record.AccessModes, StorageClassName: &record.StorageClass, Resources: corev1.VolumeResourceRequirements{Requests: size},
		},
	})

	existing, err := controller.Get[corev1.PersistentVolumeClaim](ctx, r.client, api.PersistentVolumeClaim.Key(record.Namespace, name))
	switch {
	case apierrors.IsNotFound(err):
		return r.createPair(ctx, v, claim)
	case err != nil:
		return err
	case existing.Spec.VolumeName != "":
		return fmt.Errorf("the claim %s has another volume; delete the claim first, or put this data in a new one with --claim and --as NAME", name)
	}

	// The claim had no volume yet in the backup, and takes the one that is reserved for it.
	o, err := api.Encode(api.PersistentVolume, v)
	if err != nil {
		return err
	}
	_, err = r.client.Create(ctx, o)
	return err
}
