package backups

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/server"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
)

// Recovery restores chosen volumes, whose Node is deleted, to the node of its options.
type Recovery struct {
	restorer *restorer
	file     server.BackupSource
}

// OpenRecovery verifies a backup, and changes nothing. It uses Path, KeyFile and Node of the options.
func OpenRecovery(ctx context.Context, ui *terminal.Printer, c *client.Client, o RestoreOptions) (*Recovery, error) {
	file, err := findSource(ctx, ui, o)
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

	r := &restorer{o: o, ui: ui, client: c, result: RestoreResult{BackupInfo: info}}
	return &Recovery{restorer: r, file: file}, nil
}

// Backup describes the verified backup.
func (r *Recovery) Backup() server.BackupInfo { return r.restorer.result.BackupInfo }

// FindData returns the saved data of a live volume.
func (r *Recovery) FindData(v *corev1.PersistentVolume) (_ server.BackupVolume, ok bool) {
	saved := r.Backup().Volumes
	i := slices.IndexFunc(saved, func(s server.BackupVolume) bool { return s.HasData() && r.restorer.isCopyOf(v, s) })
	if i < 0 {
		return server.BackupVolume{}, false
	}
	return saved[i], true
}

// Restore returns the names of the volumes that it has restored. It goes on after a volume
// has failed.
func (r *Recovery) Restore(ctx context.Context, volumes []server.BackupVolume) (restored []string, _ error) {
	var errs error
	err := r.file.ReadVolumes(volumes, func(saved server.BackupVolume, write func(io.Writer) error) error {
		if err := r.restorer.restoreVolume(ctx, saved, write); err != nil {
			errs = errors.Join(errs, fmt.Errorf("%s: %w", describe(saved), err))
		}
		return ctx.Err()
	})

	for _, v := range r.restorer.result.Restored {
		restored = append(restored, v.Name)
		r.restorer.ui.Step("restored", "%s on node %s", v.description, v.Node)
	}
	return restored, errors.Join(errs, err)
}
