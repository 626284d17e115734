package localvolume

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/volume"
	"github.com/writ-dev/writ/internal/atomicfile"
)

// The node remembers the claim of each volume, because a restored cluster may not.

// KeepRecords makes the Manager keep its records in dir. Call it before Run.
func (m *Manager) KeepRecords(dir string) { m.recordDir = dir }

// ReadRecords returns the records of those volumes that have a readable one, by name.
func (m *Manager) ReadRecords(names []string) map[string]api.VolumeRecord {
	records := map[string]api.VolumeRecord{}
	for _, name := range names {
		var record api.VolumeRecord
		data, err := os.ReadFile(filepath.Join(m.recordDir, name))
		if err == nil && json.Unmarshal(data, &record) == nil {
			records[name] = record
		}
	}
	return records
}

// saveRecord only logs a failure, which must not keep a volume from being used. Without
// the claim, which a node may read only for its pods, the recorded labels stay.
func (m *Manager) saveRecord(v *corev1.PersistentVolume, claim *corev1.PersistentVolumeClaim) {
	exists, _ := hasEntry(filepath.Join(m.dir, v.Name))
	if m.recordDir == "" || !exists || !volume.IsClaimed(v) {
		return
	}

	m.recording.Lock()
	defer m.recording.Unlock()

	labels := m.ReadRecords([]string{v.Name})[v.Name].Labels
	if claim != nil {
		labels = claim.Labels
	}
	err := m.writeRecord(v.Name, api.VolumeRecord{
		Namespace: v.Spec.ClaimRef.Namespace, Claim: v.Spec.ClaimRef.Name, Labels: labels, Released: v.Status.Phase == corev1.VolumeReleased,
		Size: *v.Spec.Capacity.Storage(), StorageClass: v.Spec.StorageClassName, ReclaimPolicy: v.Spec.PersistentVolumeReclaimPolicy, AccessModes: v.Spec.AccessModes,
	})
	if err != nil {
		m.env.WithDefaults().Logger.Warn("record the claim of a volume", "volume", v.Name, "error", err.Error())
	}
}

func (m *Manager) writeRecord(name string, record api.VolumeRecord) error {
	data, err := json.Marshal(record)
	if err != nil {
		return err
	}

	file := filepath.Join(m.recordDir, name)
	if old, _ := os.ReadFile(file); bytes.Equal(old, data) {
		return nil
	}
	if err := atomicfile.MkdirAll(m.recordDir, atomicfile.Options{Mode: 0o700}); err != nil {
		return err
	}
	return atomicfile.WriteFile(file, data, atomicfile.Options{Mode: 0o600})
}

// removeVolume deletes a volume's directory, and then its record.
func (m *Manager) removeVolume(v *corev1.PersistentVolume) error {
	if err := removeDir(filepath.Join(m.dir, v.Name), string(v.UID)); err != nil {
		return err
	}

	m.forgetPause(v.Name)
	if m.recordDir != "" {
		_ = os.Remove(filepath.Join(m.recordDir, v.Name)) // One without a directory is never read.
	}
	return nil
}
