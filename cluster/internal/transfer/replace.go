package transfer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"time"
	"uuid"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/validate/content"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/volume"
)

// The claim that keeps a volume's present data is created before the node swaps the
// directories, so that this data always belongs to a claim.

const (
	// requestGrace is how long a request may take to reach the node after its claim was created.
	requestGrace = 10 * time.Second
	settleRetry  = 2 * time.Second
)

var keptKey = object.Key{Kind: "Volumes", Name: "kept"}

func (t Volumes) serveReplace(_ http.ResponseWriter, r *http.Request) error {
	ctx := r.Context()
	v, err := t.getVolume(ctx, r.PathValue("name"))
	if err != nil {
		return err
	}
	kept, err := t.createKeptClaim(ctx, v, r.URL.Query().Get("keep"))
	if err != nil {
		return err
	}

	err = t.Agents.ReplaceVolume(ctx, volume.NodeName(v), v.Name, kept, r.Body)
	_ = t.settleKeptVolume(ctx, kept) // The mover tries again.
	return explainToClient(err)
}

// createKeptClaim creates an empty claim beside the claim of v, and returns the name of its volume.
func (t Volumes) createKeptClaim(ctx context.Context, v *corev1.PersistentVolume, name string) (string, error) {
	if !volume.IsClaimed(v) || name == "" {
		return "", apierrors.NewBadRequest("a replacement needs a bound volume, and a name for a new claim in the parameter keep")
	}
	ref := v.Spec.ClaimRef
	old, err := controller.Get[corev1.PersistentVolumeClaim](ctx, t.System, api.PersistentVolumeClaim.Key(ref.Namespace, ref.Name))
	if err != nil {
		return "", err
	}

	kept := &corev1.PersistentVolume{Spec: *v.Spec.DeepCopy(),
		Name:        "pvc-" + uuid.NewV4().String(),
		Annotations: map[string]string{volume.ProvisionedByAnnotation: volume.Provisioner, volume.AwaitsAnnotation: v.Name}}
	kept.Spec.Local = &corev1.LocalVolumeSource{Path: volume.PathPrefix + kept.Name}
	kept.Spec.ClaimRef = &corev1.ObjectReference{APIVersion: "v1", Kind: api.PersistentVolumeClaim.Kind, Namespace: ref.Namespace, Name: name}

	claim := &corev1.PersistentVolumeClaim{
		Namespace: ref.Namespace, Name: name,
		Spec: corev1.PersistentVolumeClaimSpec{
			AccessModes: old.Spec.AccessModes, StorageClassName: &kept.Spec.StorageClassName, VolumeName: kept.Name,
			Resources: corev1.VolumeResourceRequirements{Requests: kept.Spec.Capacity},
		},
	}
	if volume.IsNamedAfterInstance(old) && len(name) <= content.LabelValueMaxLength {
		claim.Labels = maps.Clone(old.Labels)
		claim.Labels[volume.InstanceLabel] = name
	}

	createVolume, volumeErr := controller.CreateOperation(api.PersistentVolume, kept)
	createClaim, claimErr := controller.CreateOperation(api.PersistentVolumeClaim, claim)
	if err := errors.Join(volumeErr, claimErr); err != nil {
		return "", err
	}
	if _, err := t.System.Transact(ctx, api.Transaction{Operations: []api.Operation{createVolume, createClaim}}); err != nil {
		return "", apierrors.NewBadRequest(fmt.Sprintf("create the claim %s for the present data: %v", name, err))
	}
	return kept.Name, nil
}

// settleKeptVolumes settles what the requests have left, as after the death of a client,
// a leader or an agent.
func (m *mover) settleKeptVolumes(ctx context.Context, all []*corev1.PersistentVolume) (result controller.Result) {
	for _, v := range all {
		if v.Annotations[volume.AwaitsAnnotation] == "" {
			continue
		}

		result.RequeueAfter = settleRetry
		if m.env.Now().Sub(v.CreationTimestamp.Time) < requestGrace {
			continue
		}
		if err := m.settleKeptVolume(ctx, v.Name); err != nil {
			m.env.Logger.Warn("find out whether a volume has the replaced data", "volume", v.Name, "error", err)
			result.RequeueAfter = staleRetry
		}
	}
	return result
}

// settleKeptVolume makes a kept volume an ordinary volume if it has the data. It deletes the
// volume and its claim only if the node reports that no data has come or can come.
func (t Volumes) settleKeptVolume(ctx context.Context, name string) error {
	v, err := t.getVolume(ctx, name)
	if err != nil || v.Annotations[volume.AwaitsAnnotation] == "" || v.DeletionTimestamp != nil {
		return err
	}
	state, err := t.Agents.ReadVolumeState(ctx, volume.NodeName(v), name)
	if err != nil || state.IsAwaited {
		return err
	}
	if !state.Exists {
		return t.deleteKeptClaim(ctx, v)
	}

	v = v.DeepCopy()
	delete(v.Annotations, volume.AwaitsAnnotation)
	v.Annotations[volume.StateAnnotation] = volume.StateCreated
	return UpdateVolumes(ctx, t.System, v)
}

func (t Volumes) deleteKeptClaim(ctx context.Context, v *corev1.PersistentVolume) error {
	o, err := api.Encode(api.PersistentVolume, v)
	if err != nil {
		return err
	}
	operations := []api.Operation{controller.DeleteOperation(o)}

	if ref := v.Spec.ClaimRef; ref != nil {
		stored, err := t.System.Get(ctx, api.PersistentVolumeClaim.Key(ref.Namespace, ref.Name))
		if err != nil && !apierrors.IsNotFound(err) {
			return err
		}
		if err == nil && isClaimOf(stored, v) {
			operations = append(operations, controller.DeleteOperation(stored))
		}
	}

	_, err = t.System.Transact(ctx, api.Transaction{Operations: operations})
	return err
}

func isClaimOf(o object.Object, v *corev1.PersistentVolume) bool {
	claim, err := api.Decode[corev1.PersistentVolumeClaim](o)
	return err == nil && claim.Spec.VolumeName == v.Name
}
