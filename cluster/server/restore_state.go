package server

import (
	"context"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/backuprecord"
	"github.com/writ-dev/writ/cluster/internal/backup"
	"github.com/writ-dev/writ/cluster/internal/hold"
	"github.com/writ-dev/writ/cluster/internal/transfer"
	"github.com/writ-dev/writ/cluster/registry"
	"github.com/writ-dev/writ/cluster/store"
	"github.com/writ-dev/writ/cluster/volume"
)

// prepareBackup changes the objects of a backup before they become a data directory.
func prepareBackup(found *backup.Backup, r RestoreOptions) (hold.Result, error) {
	reg, err := registry.New(registry.Options{Store: found.State, Proposer: store.Local(found.State)})
	if err != nil {
		return hold.Result{}, err
	}

	ctx := context.Background()
	system := reg.As(registry.System)
	view := found.State.View()
	if r.NewNodes {
		if err := revokeNodes(ctx, system, view); err != nil {
			return hold.Result{}, err
		}
	}

	volumes := listContents(found).Volumes
	hasAllVolumes := found.HasVolumes && !slices.ContainsFunc(volumes, func(v BackupVolume) bool { return v.Method == MethodOmitted })
	if err := recordBackup(ctx, system.WithoutPolicies(), found.Created, hasAllVolumes); err != nil {
		return hold.Result{}, fmt.Errorf("record the restored backup: %w", err)
	}
	return prepareState(ctx, system, view, volumes)
}

// recordBackup enters a backup into its own copy of the record, which was written before it.
func recordBackup(ctx context.Context, c api.Client, created time.Time, hasAllVolumes bool) error {
	return backuprecord.Update(ctx, c, func(records *backuprecord.Records) error {
		records.Summary.RecordSuccess(created, hasAllVolumes)
		records.Summary.Failure = ""
		return nil
	})
}

// prepareCopiedData does for Options.FromBackup what a restore does, in the first term only.
func (s *Server) prepareCopiedData(ctx context.Context, p *parts) error {
	if !s.o.FromBackup {
		return nil
	}

	result, err := prepareState(ctx, p.registry.As(registry.System), p.state.View(), nil)
	if err != nil {
		return fmt.Errorf("prepare the restored objects: %w", err)
	}
	s.o.FromBackup = false

	for _, h := range result.Held {
		s.o.Logger.Warn("held after the restore", "work", h.String(), "resume", h.Resume, "abandon", h.Abandon)
	}
	for _, schedule := range result.Skipped {
		s.o.Logger.Warn("skipped after the restore", "schedule", schedule)
	}
	return nil
}

// prepareState makes restored objects safe to act on, whatever has happened since the backup.
func prepareState(ctx context.Context, system *registry.Client, view store.Snapshot, saved []BackupVolume) (hold.Result, error) {
	system = system.WithoutPolicies()
	if err := prepareVolumes(ctx, system, view, saved); err != nil {
		return hold.Result{}, err
	}
	if err := system.RecordRestore(ctx); err != nil {
		return hold.Result{}, err
	}
	return hold.Place(ctx, system, time.Now())
}

// prepareVolumes forgets the moves of volumes, whose stale copy may since have become the
// only one. It also keeps a node from creating an empty directory for a volume with saved
// data, which was first mounted between the backup of the objects and its own.
func prepareVolumes(ctx context.Context, c api.Client, view store.Snapshot, saved []BackupVolume) error {
	for _, v := range transfer.ListVolumes(view) {
		next := v.DeepCopy()
		delete(next.Annotations, volume.MoveAnnotation)
		delete(next.Annotations, volume.MoveProgressAnnotation)
		delete(next.Annotations, volume.StaleAnnotation)

		hasData := slices.ContainsFunc(saved, func(s BackupVolume) bool { return s.Name == v.Name && s.HasData() })
		if hasData {
			metav1.SetMetaDataAnnotation(&next.ObjectMeta, volume.StateAnnotation, volume.StateCreated)
		}

		if equality.Semantic.DeepEqual(next.Annotations, v.Annotations) {
			continue
		}
		if err := transfer.UpdateVolumes(ctx, c, next); err != nil {
			return fmt.Errorf("update volume %s: %w", v.Name, err)
		}
	}
	return nil
}

func revokeNodes(ctx context.Context, system *registry.Client, view store.Snapshot) error {
	for node := range view.List("", api.Node.Kind, "") {
		key, _ := system.NodeKey(node.Name())
		if err := system.BindNodeKey(ctx, node.Name(), registry.NodeKeyBinding{Previous: key}); err != nil {
			return fmt.Errorf("revoke node %s: %w", node.Name(), err)
		}
	}
	return nil
}
