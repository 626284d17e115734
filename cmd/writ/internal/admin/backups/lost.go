package backups

import (
	"context"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/server"
	"github.com/writ-dev/writ/cluster/volume"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
)

// Recovery restores chosen volumes, whose Node is deleted, to the node of its options.
type Recovery struct {
	restorer *restorer
	file     server.BackupSource
}

// OpenRecovery verifies a backup, and changes nothing. It uses Path, KeyFile and Node of the options.
func OpenRecovery(ctx context.Context, ui *terminal.Printer, c *client.Client, o RestoreOptions) (*Recovery, error) {
	file, _, err := findSource(ctx, ui, o)
	if err != nil {
		return nil, err
	}
	info, err := file.Verify()
	if err != nil {
		return nil, err
	}
	if _, err := selectVolumes(info, ""); err != nil {
		return nil, err
	}

	o.Volumes = true
	r := &restorer{o: o, ui: ui, client: c, result: RestoreResult{BackupInfo: info}}
	return &Recovery{restorer: r, file: file}, nil
}

// Backup describes the verified backup.
func (r *Recovery) Backup() server.BackupInfo { return r.restorer.result.BackupInfo }

// FindData returns the saved data of a live volume.
func (r *Recovery) FindData(v *corev1.PersistentVolume) (_ server.BackupVolume, ok bool) {
	for _, saved := range r.Backup().Volumes {
		// A copy under another name has the lineage of its original, but not its claim.
		hasSameClaim := volume.IsClaimed(v) && v.Spec.ClaimRef.Namespace+"/"+v.Spec.ClaimRef.Name == saved.Claim
		if saved.HasData() && (v.UID == saved.Volume.UID || (hasSameClaim && isMeantFor(v, saved))) {
			return saved, true
		}
	}
	return server.BackupVolume{}, false
}

// Restore returns the names of the volumes that it has restored. It goes on after a volume
// has failed.
func (r *Recovery) Restore(ctx context.Context, volumes []server.BackupVolume) (restored []string, _ error) {
	r.restorer.restoreVolumes(ctx, r.file, volumes)

	for _, o := range r.restorer.result.Outcomes {
		if o.writesData() {
			restored = append(restored, o.Volume)
			r.restorer.ui.Step("restored", "%s on node %s", o.description, o.Node)
		}
	}
	return restored, r.restorer.reportLeftOut()
}
