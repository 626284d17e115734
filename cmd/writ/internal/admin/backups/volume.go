package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"uuid"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/server"
	"github.com/writ-dev/writ/cluster/volume"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
)

// restoredPrefix begins the name of a volume that a restore creates.
const restoredPrefix = "restored-"

// restorer puts volumes into a running cluster. A volume that is marked as created
// starts no pod while its directory is missing, and that appears only when complete.
type restorer struct {
	o      RestoreOptions
	ui     *terminal.Printer
	client *client.Client
	result RestoreResult
	// agents are the nodes' reports from before any change.
	agents []api.NodeHealth
	// rebound has the saved volumes whose claims a plan gives a retained volume instead.
	rebound map[string]bool
	// older has the directory's backups before the chosen backup. It is empty if the user named a file.
	older []entry
}

// forecast is the outcome that a saved volume would have now.
type forecast struct {
	VolumeOutcome
	saved server.BackupVolume
	live  liveClaim
}

func (r *restorer) forecastOutcome(ctx context.Context, saved server.BackupVolume, mayCreate bool) forecast {
	live := r.inspectClaim(ctx, saved)
	if live.err != nil && ctx.Err() != nil {
		live.err = fmt.Errorf("%s; %s", describeCause(ctx, live.err), r.suggestRetry(saved))
	}
	return forecast{VolumeOutcome: r.decideOutcome(saved, live, mayCreate), saved: saved, live: live}
}

// restoreVolumes gives each selectable volume an outcome, and goes on after a volume has failed.
// It reads only the data that it writes.
func (r *restorer) restoreVolumes(ctx context.Context, file server.BackupSource, volumes []server.BackupVolume) {
	var pending []server.BackupVolume
	for _, saved := range volumes {
		if !isSelectable(saved) {
			continue
		}

		if f := r.forecastOutcome(ctx, saved, r.o.Claim != ""); f.writesData() {
			pending = append(pending, saved)
		} else {
			r.recordOutcome(f.VolumeOutcome)
		}
	}
	if len(pending) == 0 {
		return
	}

	isDone := map[string]bool{}
	err := file.ReadVolumes(pending, func(saved server.BackupVolume, write func(io.Writer) error) error {
		r.recordOutcome(r.restoreVolume(ctx, saved, write))
		isDone[saved.Name] = true
		return ctx.Err()
	})
	for _, saved := range pending {
		if !isDone[saved.Name] {
			r.recordOutcome(VolumeOutcome{Claim: saved.Claim, description: describe(saved)}.leaveOut("%s; %s", describeCause(ctx, err), r.suggestRetry(saved)))
		}
	}
}

// restoreVolume decides again before it writes, because the earlier transfers have taken time.
func (r *restorer) restoreVolume(ctx context.Context, saved server.BackupVolume, write func(io.Writer) error) VolumeOutcome {
	f := r.forecastOutcome(ctx, saved, r.o.Claim != "")
	if f.Outcome == Restored {
		if err := r.prepareVolume(ctx, saved, f.live); err != nil {
			return f.leaveOut("%v", err)
		}
		f = r.forecastOutcome(ctx, saved, false)
	}

	o := f.VolumeOutcome
	switch o.Outcome {
	case Replaced:
		o = r.replaceData(ctx, f, write)
	case Restored:
		if err := r.client.RestoreVolume(ctx, o.Volume, write); err != nil {
			o = o.leaveOut("%s; its pods wait for the data; %s", describeCause(ctx, err), r.suggestRetry(saved))
		}
	}

	if o.writesData() {
		// A plan has shown this already.
		if note := describeDelay(saved, r.result.BackupInfo); note != "" && !r.o.Replace && !r.o.isSet() {
			r.ui.Step("note", "%s", note)
		}
		if err := r.recordLineage(ctx, o.Volume, saved); err != nil {
			r.ui.Warnf("%s has the backup's data, but a later restore may not recognize that: %s", o.description, terminal.Sanitize(err.Error()))
		}
	}
	return o
}

func (r *restorer) recordOutcome(o VolumeOutcome) {
	r.result.Outcomes = append(r.result.Outcomes, o)
}

// prepareVolume makes sure that a claim without data has a volume on a node of the cluster, and
// that no pod starts with that volume before the saved data has arrived.
func (r *restorer) prepareVolume(ctx context.Context, saved server.BackupVolume, live liveClaim) error {
	switch {
	case live.volume == nil && live.claim == nil:
		return r.createClaim(ctx, saved, cmp.Or(r.o.As, saved.ClaimObject.Name))
	case live.volume == nil:
		return r.bindClaim(ctx, saved, live.claim)
	}

	if err := r.assignNode(ctx, live.volume.DeepCopy()); err != nil {
		return err
	}
	if live.volume.Annotations[volume.StateAnnotation] != "" {
		return nil
	}

	v, err := controller.Get[corev1.PersistentVolume](ctx, r.client, api.PersistentVolume.Key("", live.volume.Name))
	if err != nil {
		return err
	}

	// The lineage names no backup yet, because a pod may create the directory at this moment.
	v = v.DeepCopy()
	metav1.SetMetaDataAnnotation(&v.ObjectMeta, volume.SourceAnnotation, saved.Claim)
	metav1.SetMetaDataAnnotation(&v.ObjectMeta, volume.StateAnnotation, volume.StateCreated)
	mark, err := controller.UpdateOperation(api.PersistentVolume, v)
	if err != nil {
		return err
	}
	return r.commitPreparation(ctx, mark)
}

// bindClaim gives an unbound claim a volume that lacks its data.
func (r *restorer) bindClaim(ctx context.Context, saved server.BackupVolume, claim *corev1.PersistentVolumeClaim) error {
	v, _, err := r.buildClaim(ctx, saved, claim.Name)
	if err != nil {
		return err
	}
	v.Spec.AccessModes = claim.Spec.AccessModes
	v.Spec.StorageClassName = volume.GetClaimClass(claim)
	v.Spec.Capacity = corev1.ResourceList{corev1.ResourceStorage: *claim.Spec.Resources.Requests.Storage()}

	claim = claim.DeepCopy()
	claim.Spec.VolumeName = v.Name

	create, createErr := controller.CreateOperation(api.PersistentVolume, v)
	bind, bindErr := controller.UpdateOperation(api.PersistentVolumeClaim, claim)
	if err := errors.Join(createErr, bindErr); err != nil {
		return err
	}
	return r.commitPreparation(ctx, create, bind)
}

func (r *restorer) commitPreparation(ctx context.Context, operations ...api.Operation) error {
	_, err := r.client.Transact(ctx, api.Transaction{Operations: operations})
	if apierrors.IsConflict(err) {
		return fmt.Errorf("it has changed meanwhile (%w); run this command again", err)
	}
	return err
}

// checkUnsaved fails if a volume has lost data that the backup cannot replace.
func (r *restorer) checkUnsaved(ctx context.Context, v *corev1.PersistentVolume) error {
	if v.Annotations[volume.StateAnnotation] == "" { // It has never been used.
		return r.assignNode(ctx, v)
	}
	state, err := r.client.ReadVolumeState(ctx, v.Name)
	if other, ok := r.findOtherCopy(v.Name, ""); ok && !state.Exists {
		return fmt.Errorf("the backup lacks its data, but node %s has a copy; add --prefer node to use it", other.Node)
	}
	if !state.Exists {
		return fmt.Errorf("the backup lacks its data, and %v; use another backup, or delete the claim to start empty", cmp.Or(err, errors.New("so does its node")))
	}
	return nil
}

func newMissingNodeError(node string) error {
	return fmt.Errorf("its node %s is not in the cluster; join a machine under that name, or choose another with --node", node)
}

// assignNode gives a volume whose Node was deleted to the node of the options.
func (r *restorer) assignNode(ctx context.Context, v *corev1.PersistentVolume) error {
	if _, err := r.client.Get(ctx, api.Node.Key("", volume.NodeName(v))); !apierrors.IsNotFound(err) {
		return err
	}
	if r.o.Node == "" {
		return newMissingNodeError(volume.NodeName(v))
	}
	if _, err := r.client.Get(ctx, api.Node.Key("", r.o.Node)); err != nil {
		return err
	}
	volume.Reassign(v, r.o.Node)
	o, err := api.Encode(api.PersistentVolume, v)
	if err == nil {
		_, err = r.client.Update(ctx, o)
	}
	return err
}

// createClaim creates a claim like the saved one, with a volume that lacks its data.
func (r *restorer) createClaim(ctx context.Context, saved server.BackupVolume, name string) error {
	retained, err := r.findRetainedVolume(ctx, saved)
	if err != nil {
		return err
	}
	if err := r.checkNotRetained(retained, saved); err != nil {
		return err
	}

	v, claim, err := r.buildClaim(ctx, saved, name)
	if err != nil {
		return err
	}
	return r.createPair(ctx, v, claim)
}

func (r *restorer) buildClaim(ctx context.Context, saved server.BackupVolume, name string) (*corev1.PersistentVolume, *corev1.PersistentVolumeClaim, error) {
	node := cmp.Or(r.o.Node, saved.Node)
	if _, err := r.client.Get(ctx, api.Node.Key("", node)); err != nil {
		return nil, nil, fmt.Errorf("%w; choose a node with --node", err)
	}

	v := &corev1.PersistentVolume{Spec: *saved.Volume.Spec.DeepCopy(),
		Name:        restoredPrefix + uuid.NewV4().String(),
		Annotations: map[string]string{volume.SourceAnnotation: r.formatSource(saved)}}
	return v, linkClaim(v, node, name, saved.ClaimObject), nil
}

// linkClaim returns a claim like old with another name, and reserves v for it on a node.
func linkClaim(v *corev1.PersistentVolume, node, name string, old *corev1.PersistentVolumeClaim) *corev1.PersistentVolumeClaim {
	metav1.SetMetaDataAnnotation(&v.ObjectMeta, volume.ProvisionedByAnnotation, volume.Provisioner)
	metav1.SetMetaDataAnnotation(&v.ObjectMeta, volume.StateAnnotation, volume.StateCreated)
	v.Spec.Local = &corev1.LocalVolumeSource{Path: volume.PathPrefix + v.Name}
	v.Spec.NodeAffinity = volume.NodeAffinity(node)
	v.Spec.ClaimRef = &corev1.ObjectReference{APIVersion: "v1", Kind: api.PersistentVolumeClaim.Kind, Namespace: old.Namespace, Name: name}

	claim := copyClaim(old, v.Name)
	claim.Name = name
	if volume.IsNamedAfterInstance(old) {
		claim.Labels[volume.InstanceLabel] = name
	}
	return claim
}

func planPair(v *corev1.PersistentVolume, claim *corev1.PersistentVolumeClaim) ([]api.Operation, error) {
	createVolume, volumeErr := controller.CreateOperation(api.PersistentVolume, v)
	createClaim, claimErr := controller.CreateOperation(api.PersistentVolumeClaim, claim)
	return []api.Operation{createVolume, createClaim}, errors.Join(volumeErr, claimErr)
}

// createPair creates both objects or neither.
func (r *restorer) createPair(ctx context.Context, v *corev1.PersistentVolume, claim *corev1.PersistentVolumeClaim) error {
	operations, err := planPair(v, claim)
	if err != nil {
		return err
	}

	_, err = r.client.Transact(ctx, api.Transaction{Operations: operations})
	if err == nil && r.o.As == "" {
		r.ui.Step("note", "the claim %s is new; if a project defines it, apply that with --adopt", claim.Name)
	}
	return err
}
