package backups

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/server"
	"github.com/writ-dev/writ/cluster/volume"
	"github.com/writ-dev/writ/cmd/writ/internal/admin/restoreplan"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
)

// ObjectOptions select a namespace, or objects as KIND/NAME, for a restore through a plan.
type ObjectOptions struct {
	Namespace   string
	Objects     []string
	DryRun, Yes bool
	// PlanOutput gets the plan as text.
	PlanOutput io.Writer
}

func (o ObjectOptions) isSet() bool { return o.Namespace != "" || len(o.Objects) > 0 }

// restoreObjects commits the objects, and then sends the data for which their pods wait.
func (r *restorer) restoreObjects(ctx context.Context, file server.BackupSource) error {
	items, err := restoreplan.Select(r.result.Objects, r.o.Namespace, r.o.Objects)
	if err != nil {
		return fmt.Errorf("%s: %w", r.result.File, err)
	}

	if slices.ContainsFunc(items, func(item restoreplan.Item) bool { return api.PersistentVolumeClaim.Is(item.Saved) }) {
		if err := r.compareNodes(ctx); err != nil {
			return fmt.Errorf("%w; restoring claims needs an administrator, so name other objects with --object", err)
		}
	}

	planClaim := func(key object.Key) ([]api.Operation, string, error) { return r.planClaim(ctx, key) }
	plan, err := restoreplan.Compute(ctx, r.client, items, planClaim)
	if err != nil {
		return err
	}

	images, err := r.listMissingImages(ctx, items)
	if err != nil {
		return err
	}

	if r.isOtherCluster(ctx) && slices.ContainsFunc(items, func(item restoreplan.Item) bool { return api.BindingKind.Is(item.Saved) }) {
		plan.Warnings = append(plan.Warnings, "the backup is of another cluster, so the values that Blueprints generate are new, and may not open restored data")
	}

	volumes := r.selectSavedVolumes(items)
	forecasts := r.forecastClaims(ctx, plan, volumes)

	r.result.Plan = plan
	plan.Warnings = append(plan.Warnings, r.listReplacementWarnings(ctx, forecasts)...)
	plan.Warnings = append(plan.Warnings, r.listEarlierBackupWarnings(volumes)...)

	if err := r.confirmPlan(plan, images, forecasts); err != nil {
		return err
	}
	if r.o.DryRun {
		for _, f := range forecasts {
			r.recordOutcome(f.VolumeOutcome)
		}
		return nil
	}

	if err := r.uploadImages(ctx, file, images); err != nil {
		return err
	}

	// The plan may start pods, which must not find an empty volume.
	for _, f := range forecasts {
		if f.Outcome == Restored && f.live.claim != nil {
			_ = r.prepareVolume(ctx, f.saved, f.live) // restoreVolume tries again, and reports a failure.
		}
	}
	if err := plan.Commit(ctx, r.client); err != nil {
		return err
	}
	r.result.Committed = true

	r.restoreVolumes(ctx, file, volumes)
	return nil
}

// selectSavedVolumes returns the volumes of the claims among items.
func (r *restorer) selectSavedVolumes(items []restoreplan.Item) (volumes []server.BackupVolume) {
	for _, item := range items {
		if saved, hasVolume := r.findSavedVolume(item.Saved.Key()); hasVolume && api.PersistentVolumeClaim.Is(item.Saved) {
			volumes = append(volumes, saved)
		}
	}
	return volumes
}

// forecastClaims decides the outcomes of the selectable volumes, and shows them in the plan.
func (r *restorer) forecastClaims(ctx context.Context, plan *restoreplan.Plan, volumes []server.BackupVolume) (forecasts []forecast) {
	for _, saved := range volumes {
		if !isSelectable(saved) {
			continue
		}

		key := parseClaimKey(saved.Claim)
		i := slices.IndexFunc(plan.Objects, func(o apply.ObjectPlan) bool { return o.Key == key })
		isCreated := i >= 0 && plan.Objects[i].Action == apply.Create

		f := r.forecastOutcome(ctx, saved, isCreated)
		if isCreated && r.rebound[saved.Name] {
			f.VolumeOutcome = VolumeOutcome{Claim: saved.Claim, Outcome: KeptByChoice}
		}
		forecasts = append(forecasts, f)

		switch {
		case i < 0 || isCreated:
		case f.writesData():
			plan.Objects[i].Action = apply.Update
			plan.Objects[i].Why = describeWrite(f.VolumeOutcome)
		case f.Outcome == LeftOut:
			plan.Objects = slices.Delete(plan.Objects, i, i+1)
			plan.Excluded = append(plan.Excluded, restoreplan.Exclusion{Key: key, Reason: terminal.Sanitize(f.Reason)})
		case f.Outcome == Kept:
			plan.Objects[i].Why = "it is the volume that was backed up, and may hold newer data; --replace goes back to the backup"
		default:
			plan.Objects[i].Why = "it keeps its other data, as --prefer node asks"
		}
	}
	return forecasts
}

// isOtherCluster reports whether the backup is known to be of another cluster.
func (r *restorer) isOtherCluster(ctx context.Context) bool {
	live, err := r.client.Get(ctx, api.Namespace.Key("", metav1.NamespaceSystem))
	return err == nil && !slices.ContainsFunc(r.result.Objects, func(o object.Object) bool {
		return o.Key() == live.Key() && o.Meta().UID == live.Meta().UID
	})
}

func (r *restorer) confirmPlan(plan *restoreplan.Plan, images []server.BackupImage, forecasts []forecast) error {
	fmt.Fprintf(r.o.PlanOutput, "restore from %s into %s: %s\n", r.result.Created.Format(time.RFC3339), r.client.URL(), plan.Summarize())
	if err := plan.Print(r.o.PlanOutput, r.ui.Color && r.o.PlanOutput == r.ui.Out); err != nil {
		return err
	}
	for _, image := range images {
		fmt.Fprintf(r.o.PlanOutput, "image: %s is uploaded again\n", image.Digest)
	}
	for _, warning := range plan.Warnings {
		r.ui.Warnf("%s", terminal.Sanitize(warning))
	}

	replacesData := r.o.Replace && slices.ContainsFunc(forecasts, forecast.writesData)
	if r.o.DryRun || r.o.Yes || (plan.IsEmpty() && !replacesData) {
		return nil
	}
	return r.ui.Confirm("restore these objects?")
}

// planClaim creates a claim with a volume that is marked as having data, so that no pod starts
// before restoreVolumes has brought it.
func (r *restorer) planClaim(ctx context.Context, key object.Key) (_ []api.Operation, note string, _ error) {
	saved, hasVolume := r.findSavedVolume(key)
	if !hasVolume {
		return r.planEmptyClaim(key)
	}

	retained, err := r.findRetainedVolume(ctx, saved)
	if err != nil {
		return nil, "", err
	}
	if retained != nil && r.o.Prefer == preferNode {
		r.rebound[saved.Name] = true
		operations, err := planRebinding(retained, saved.ClaimObject)
		return operations, "with the data of its retained volume " + retained.Name, err
	}
	if err := errors.Join(r.checkNotRetained(retained, saved), r.checkNewest(saved)); err != nil {
		return nil, "", err
	}

	if !isSelectable(saved) {
		return r.planEmptyClaim(key)
	}

	v, claim, err := r.buildClaim(ctx, saved, key.Name)
	if err != nil {
		return nil, "", err
	}
	operations, err := planPair(v, claim)
	if !saved.HasData() {
		return operations, "the backup lacks its data, so its pods will wait", err
	}
	return operations, "with the backup's data, on node " + volume.NodeName(v), err
}

func (r *restorer) findSavedVolume(claim object.Key) (_ server.BackupVolume, ok bool) {
	i := slices.IndexFunc(r.result.Volumes, func(v server.BackupVolume) bool { return v.Claim == claim.Namespace+"/"+claim.Name })
	if i < 0 {
		return server.BackupVolume{}, false
	}
	return r.result.Volumes[i], true
}

func (r *restorer) planEmptyClaim(key object.Key) (_ []api.Operation, note string, _ error) {
	i := slices.IndexFunc(r.result.Objects, func(o object.Object) bool { return o.Key() == key })
	old, err := api.Decode[corev1.PersistentVolumeClaim](r.result.Objects[i])
	if err != nil {
		return nil, "", err
	}

	op, err := controller.CreateOperation(api.PersistentVolumeClaim, copyClaim(old, ""))
	return []api.Operation{op}, "empty, as it was", err
}

// findRetainedVolume returns a volume that has outlived a saved claim, or nil.
func (r *restorer) findRetainedVolume(ctx context.Context, saved server.BackupVolume) (*corev1.PersistentVolume, error) {
	volumes, err := controller.List[corev1.PersistentVolume](ctx, r.client, api.PersistentVolume, "")
	for _, v := range volumes {
		wasOfClaim := volume.IsClaimed(v) && v.Spec.ClaimRef.Namespace+"/"+v.Spec.ClaimRef.Name == saved.Claim
		isRetained := v.Spec.PersistentVolumeReclaimPolicy == corev1.PersistentVolumeReclaimRetain && v.DeletionTimestamp == nil
		if wasOfClaim && isRetained && v.Annotations[volume.StateAnnotation] == volume.StateCreated {
			return v, nil
		}
	}
	return nil, err
}

// checkNotRetained fails if the backup's data would take the place of a retained volume, which may be nil.
func (r *restorer) checkNotRetained(retained *corev1.PersistentVolume, saved server.BackupVolume) error {
	if retained == nil || r.o.Prefer == preferBackup || r.o.As != "" {
		return nil
	}
	return fmt.Errorf("the retained volume %s on node %s may be newer than the backup; add --prefer backup to restore the older copy, or use it with --namespace %s --prefer node",
		retained.Name, volume.NodeName(retained), saved.ClaimObject.Namespace)
}

// planRebinding gives a retained volume to a new claim like the old one.
func planRebinding(v *corev1.PersistentVolume, old *corev1.PersistentVolumeClaim) ([]api.Operation, error) {
	v = v.DeepCopy()
	v.Spec.ClaimRef.UID = ""
	v.Spec.ClaimRef.ResourceVersion = ""

	reserve, reserveErr := controller.UpdateOperation(api.PersistentVolume, v)
	create, createErr := controller.CreateOperation(api.PersistentVolumeClaim, copyClaim(old, v.Name))
	return []api.Operation{reserve, create}, errors.Join(reserveErr, createErr)
}

// copyClaim returns a new claim like old, for the volume of a name or, with "", for any.
func copyClaim(old *corev1.PersistentVolumeClaim, volumeName string) *corev1.PersistentVolumeClaim {
	claim := &corev1.PersistentVolumeClaim{Spec: *old.Spec.DeepCopy(), Namespace: old.Namespace, Name: old.Name, Labels: maps.Clone(old.Labels)}
	claim.Spec.VolumeName = volumeName
	if volumeName != "" {
		claim.Spec.Selector = nil
	}

	// This one protects its data.
	if prune, ok := old.Annotations[api.AnnotationPrune]; ok {
		metav1.SetMetaDataAnnotation(&claim.ObjectMeta, api.AnnotationPrune, prune)
	}
	return claim
}
