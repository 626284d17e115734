package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/apply/git"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/health"
	"github.com/writ-dev/writ/cluster/server"
	"github.com/writ-dev/writ/cluster/volume"
	"github.com/writ-dev/writ/cmd/writ/internal/admin/logins"
	"github.com/writ-dev/writ/cmd/writ/internal/admin/restoreplan"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
)

// RestoreOptions are the argument and the flags of writ restore.
type RestoreOptions struct {
	Path, KeyFile string
	Server        server.Options
	NewNodes      bool
	Volumes       bool
	Claim, As     string
	Node          string
	// Prefer chooses between the backup and a node's copy that may be newer.
	Prefer string
	// Replace gives claims that have data the backup's data, and keeps theirs as new claims.
	Replace bool
	// ClusterFlags are the words that have selected the cluster, for the commands in messages.
	ClusterFlags []string
	ObjectOptions
}

// RestoreResult is the backup, and what became of its volumes.
type RestoreResult struct {
	server.BackupInfo
	// Outcomes has an entry for each selected volume that had data.
	Outcomes []VolumeOutcome `json:"outcomes,omitempty"`
	// Adopted now use the data that was on their node unexpectedly.
	Adopted []PlacedVolume `json:"adopted,omitempty"`
	// Unexpected is such data that is still unused, and Unchecked are nodes that may have more.
	Unexpected []health.UnexpectedData `json:"unexpected,omitempty"`
	Unchecked  []UncheckedNode         `json:"unchecked,omitempty"`
	// Plan is set for a restore of a namespace or of single objects.
	Plan *restoreplan.Plan `json:"plan,omitempty"`
	// Committed says that the plan was carried out.
	Committed bool `json:"committed,omitempty"`
	// Logins are valid again in the restored data directory.
	Logins []logins.Info `json:"logins,omitempty"`
}

// PlacedVolume is a PersistentVolume of the running cluster.
type PlacedVolume struct {
	Name        string `json:"name"`
	Node        string `json:"node"`
	description string
}

func (o RestoreOptions) validate() error {
	modes := len(slices.DeleteFunc([]bool{o.Server.Data != "", o.Volumes, o.Claim != "", o.isSet()}, func(set bool) bool { return !set }))
	switch {
	case modes == 0:
		return terminal.UsageError("--data DIR is required, or for a running cluster --volumes or --claim NAMESPACE/NAME, or --namespace or --object")
	case modes > 1:
		return terminal.UsageError("use one of --data, --volumes and --claim, or --namespace and --object; volumes are restored after the server has started")
	case o.Server.Data == "" && (o.NewNodes || o.Server.EncryptionKeyFile != ""):
		return terminal.UsageError("--new-nodes and --encryption-key-file need --data")
	case o.Server.Data != "" && o.Node != "":
		return terminal.UsageError("--node needs --volumes or --claim")
	case o.Replace && o.Claim == "" && !o.isSet():
		return terminal.UsageError("--replace needs --claim, --namespace or --object")
	case o.Replace && (o.As != "" || o.Prefer == preferNode):
		return terminal.UsageError("--replace gives a claim the backup's data, so it cannot be combined with --as or --prefer node")
	case (o.DryRun || o.Yes) && !o.isSet() && !o.Replace:
		return terminal.UsageError("--dry-run and --yes need --namespace or --object, or --replace")
	case o.Claim == "" && o.As != "":
		return terminal.UsageError("--as needs --claim")
	case o.Prefer != "" && o.Prefer != preferNode && o.Prefer != preferBackup:
		return terminal.Usagef("--prefer %q: use node or backup", o.Prefer)
	case o.Prefer != "" && o.Server.Data != "":
		return terminal.UsageError("--prefer needs --volumes or --claim")
	}
	return nil
}

// Restore restores the part of a backup that the options select. The result has a
// file name if anything may have been restored, even with an error.
func Restore(ctx context.Context, ui *terminal.Printer, connect func() (*client.Client, error), o RestoreOptions) (result RestoreResult, err error) {
	if err := o.validate(); err != nil {
		return result, err
	}
	file, older, err := findSource(ctx, ui, o)
	if err != nil {
		return result, err
	}
	if o.Server.Data != "" {
		if err := git.Exclude(ctx, o.Server.Data); err != nil {
			return result, err
		}

		result.BackupInfo, err = file.RestoreWith(o.Server, server.RestoreOptions{NewNodes: o.NewNodes})
		if err == nil {
			result.Logins = logins.ListValid(result.Objects)
		}
		return result, err
	}
	c, err := connect()
	if err != nil {
		return result, err
	}
	defer c.Close()
	info, err := file.Verify()
	if err != nil {
		return result, err
	}

	r := &restorer{o: o, ui: ui, client: c, result: RestoreResult{BackupInfo: info}, rebound: map[string]bool{}, older: older}
	defer r.warnOfNodes()

	if o.isSet() {
		err = r.restoreObjects(ctx, file)
		return r.result, errors.Join(err, r.reportLeftOut())
	}
	if err := r.compareNodes(ctx); err != nil {
		return result, err
	}
	if o.Prefer == preferNode {
		err = r.preferNodes(ctx, file)
		return r.result, errors.Join(err, r.reportLeftOut())
	}

	volumes, err := selectVolumes(info, o.Claim)
	if err != nil {
		return result, err
	}
	for _, warning := range r.listEarlierBackupWarnings(volumes) {
		ui.Warnf("%s", terminal.Sanitize(warning))
	}

	if o.Volumes {
		err = r.restoreAll(ctx, file)
	} else {
		err = r.restoreClaim(ctx, file, volumes[0])
	}

	err = errors.Join(err, r.reportLeftOut())
	if err == nil && !o.DryRun {
		err = r.resolveHolds(ctx)
	}
	return r.result, err
}

// reportLeftOut fails if the data of a volume is left out.
func (r *restorer) reportLeftOut() error {
	var lines []string
	for _, o := range r.result.Outcomes {
		if o.Outcome == LeftOut {
			lines = append(lines, terminal.Sanitize(o.description+": "+o.Reason))
		}
	}

	if len(lines) == 0 {
		return nil
	}
	return fmt.Errorf("not restored:\n  %s", strings.Join(lines, "\n  "))
}

// isAdopted reports whether the volume of an outcome uses data that the restore has found on a node.
func (r RestoreResult) isAdopted(o VolumeOutcome) bool {
	return slices.ContainsFunc(r.Adopted, func(v PlacedVolume) bool { return v.Name == o.Volume })
}

// preferNodes uses the data that nodes have, and the backup only for the other volumes.
func (r *restorer) preferNodes(ctx context.Context, file server.BackupSource) error {
	if r.o.Claim != "" {
		return r.adoptClaim(ctx)
	}

	err := r.adoptAll(ctx)
	if !r.result.HasVolumes {
		r.ui.Step("note", "%s has no volumes, so none was restored from it", file.Path)
		return err
	}
	return errors.Join(err, r.restoreAll(ctx, file))
}

func selectVolumes(info server.BackupInfo, claim string) ([]server.BackupVolume, error) {
	if !info.HasVolumes {
		return nil, fmt.Errorf("%s has no volumes; only 'writ backup --volumes' saves them", info.File)
	}
	if claim == "" {
		return info.Volumes, nil
	}
	i := slices.IndexFunc(info.Volumes, func(v server.BackupVolume) bool { return v.Claim == claim && v.HasData() })
	if i < 0 {
		saved := listNames(info.Volumes, func(v server.BackupVolume) bool { return v.HasData() && v.Claim != "" })
		return nil, fmt.Errorf("%s has no data of the claim %q, given as NAMESPACE/NAME; it has: %s", info.File, claim, cmp.Or(saved, "none"))
	}
	return info.Volumes[i : i+1], nil
}

// restoreClaim restores the claim of the options. It fails if the claim keeps its data, because
// then nothing that was asked for has happened.
func (r *restorer) restoreClaim(ctx context.Context, file server.BackupSource, saved server.BackupVolume) error {
	if r.o.Replace {
		f := r.forecastOutcome(ctx, saved, true)
		if f.writesData() {
			if err := r.confirmClaim(ctx, f); err != nil {
				return err
			}
		}
		if r.o.DryRun || !f.writesData() {
			r.recordOutcome(f.VolumeOutcome)
			return nil
		}
	}

	r.restoreVolumes(ctx, file, []server.BackupVolume{saved})
	isKept := func(o VolumeOutcome) bool { return !o.writesData() && o.Outcome != LeftOut && !r.result.isAdopted(o) }
	if !r.o.DryRun && slices.ContainsFunc(r.result.Outcomes, isKept) {
		return fmt.Errorf("nothing was restored, because %s has data; restore to a new claim with --as NAME, or go back to the backup with: %s", describe(saved), r.formatCommand(saved, "--replace"))
	}
	return nil
}

func (r *restorer) confirmClaim(ctx context.Context, f forecast) error {
	fmt.Fprintf(r.o.PlanOutput, "restore from %s into %s:\n", r.result.Created.Format(time.RFC3339), r.client.URL())
	fmt.Fprintf(r.o.PlanOutput, "  %s: %s\n", f.description, describeWrite(f.VolumeOutcome))
	for _, warning := range r.listReplacementWarnings(ctx, []forecast{f}) {
		r.ui.Warnf("%s", terminal.Sanitize(warning))
	}

	if r.o.DryRun || r.o.Yes {
		return nil
	}
	return r.ui.Confirm("restore this claim?")
}

// restoreAll restores the backup's volumes, and checks that the cluster's other volumes have their data.
func (r *restorer) restoreAll(ctx context.Context, file server.BackupSource) error {
	r.restoreVolumes(ctx, file, r.result.Volumes)
	if !slices.ContainsFunc(r.result.Volumes, server.BackupVolume.HasData) {
		r.ui.Step("note", "%s has the data of no volume, so nothing was restored", file.Path)
	}

	live, err := controller.List[corev1.PersistentVolume](ctx, r.client, api.PersistentVolume, "")
	for _, v := range live {
		hasOutcome := slices.ContainsFunc(r.result.Outcomes, func(o VolumeOutcome) bool { return o.Volume == v.Name })
		if hasOutcome || volume.ShouldDelete(v) {
			continue
		}

		if err := r.checkUnsaved(ctx, v.DeepCopy()); err != nil {
			o := VolumeOutcome{Volume: v.Name, Node: volume.NodeName(v), description: volume.Describe(v)}
			if volume.IsClaimed(v) {
				o.Claim = v.Spec.ClaimRef.Namespace + "/" + v.Spec.ClaimRef.Name
			}
			r.recordOutcome(o.leaveOut("%v", err))
		}
	}
	return err
}
