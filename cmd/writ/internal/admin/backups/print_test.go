package backups

import (
	"io"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/server"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
)

func TestLateVolumeIsNamed(t *testing.T) {
	created := time.Date(2030, 1, 1, 2, 0, 0, 0, time.UTC)
	info := server.BackupInfo{Created: created, Encrypted: true, BackupContents: &server.BackupContents{HasVolumes: true}}
	for name, copied := range map[string]time.Time{"prompt": created.Add(time.Second), "late": created.Add(time.Minute), "undated": {}} {
		v := &corev1.PersistentVolume{Name: name}
		info.Volumes = append(info.Volumes, server.BackupVolume{Method: server.MethodCopy, Copied: copied, Volume: v})
	}

	var notes strings.Builder
	check(t, PrintSaved(io.Discard, &terminal.Printer{Err: &notes}, info))
	if want := "note      the data of volume late is from 2030-01-01T02:01:00Z, 1m0s after the backup began\n"; notes.String() != want {
		t.Errorf("got %q, want %q", &notes, want)
	}
}
