package storage

import (
	"cmp"
	"context"
	"errors"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/types"

	"github.com/writ-dev/writ/cluster/affinity"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/internal/binding"
	"github.com/writ-dev/writ/cluster/volume"
)

func (p *pass) syncClaim(ctx context.Context, c *corev1.PersistentVolumeClaim) error {
	node := p.usedOn[types.NamespacedName{Namespace: c.Namespace, Name: c.Name}]
	if c.DeletionTimestamp != nil && node == "" {
		return p.removeFinalizer(ctx, api.PersistentVolumeClaim, c.DeepCopy(), volume.ClaimFinalizer)
	}
	v := p.index.BoundVolume(c)
	if v == nil {
		return p.bindClaim(ctx, c, cmp.Or(node, p.findSelectedNode(c)))
	}
	if p.isExternal(c) && c.Annotations[bindCompletedAnnotation] == "" {
		return p.markBound(ctx, c)
	}
	// Admission has checked that the class allows expansion.
	if size := c.Spec.Resources.Requests.Storage(); size.Cmp(*v.Spec.Capacity.Storage()) > 0 {
		v = v.DeepCopy()
		v.Spec.Capacity[corev1.ResourceStorage] = *size
		return p.write(ctx, api.ActionUpdate, api.PersistentVolume, v)
	}
	return p.setClaimStatus(ctx, c, corev1.PersistentVolumeClaimStatus{Phase: corev1.ClaimBound, AccessModes: v.Spec.AccessModes, Capacity: v.Spec.Capacity})
}

// bindClaim binds c or reports why not. node is that of its pod, if it has one.
func (p *pass) bindClaim(ctx context.Context, c *corev1.PersistentVolumeClaim, node string) error {
	b, err := p.index.Find(c, node, nil)
	needsNode := errors.Is(err, binding.ErrNeedsNode)
	if (err == nil || needsNode) && node == "" && p.index.WaitsForConsumer(c) {
		return p.report(ctx, c, corev1.EventTypeNormal, "WaitForFirstConsumer", "waiting for first consumer to be created before binding")
	}
	if needsNode {
		b, err = p.index.Find(c, p.chooseNode(), nil)
	}
	switch {
	case err != nil && c.Status.Phase == corev1.ClaimPending:
		return p.report(ctx, c, corev1.EventTypeWarning, "ProvisioningFailed", err.Error())
	case err != nil:
		return errors.Join(p.report(ctx, c, corev1.EventTypeWarning, "ClaimLost", err.Error()),
			p.setClaimStatus(ctx, c, corev1.PersistentVolumeClaimStatus{Phase: corev1.ClaimLost}))
	}
	ops, err := b.Operations()
	if err != nil {
		return err
	}
	if _, err := p.Client.Transact(ctx, api.Transaction{Operations: ops}); err != nil {
		return err
	}
	p.index.Assume(b)
	p.volumesOn[volume.NodeName(b.Volume)]++
	return nil
}

// chooseNode returns the schedulable node with the fewest volumes, or "".
func (p *pass) chooseNode() string {
	best := ""
	for _, n := range p.nodes {
		if affinity.IsReady(n) && affinity.Refuse(n, &corev1.PodSpec{}) == "" && (best == "" || p.volumesOn[n.Name] < p.volumesOn[best]) {
			best = n.Name
		}
	}
	return best
}

func (p *pass) setClaimStatus(ctx context.Context, c *corev1.PersistentVolumeClaim, status corev1.PersistentVolumeClaimStatus) error {
	status.Conditions = c.Status.Conditions
	if equality.Semantic.DeepEqual(c.Status, status) {
		return nil
	}
	c = c.DeepCopy()
	c.Status = status
	return p.write(ctx, api.ActionUpdateStatus, api.PersistentVolumeClaim, c)
}

// report records an Event unless the previous pass had the same message.
func (p *pass) report(ctx context.Context, c *corev1.PersistentVolumeClaim, eventType, reason, message string) error {
	p.messages[c.UID] = message
	if p.reported[c.UID] == message {
		return nil
	}
	o, err := api.Encode(api.PersistentVolumeClaim, c.DeepCopy())
	if err == nil {
		p.Record(ctx, component, o, eventType, reason, message)
	}
	return err
}
