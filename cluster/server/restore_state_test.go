package server_test

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/internal/backup"
	"github.com/writ-dev/writ/cluster/server"
	"github.com/writ-dev/writ/cluster/volume"
	"github.com/writ-dev/writ/internal/section"
)

// TestRestoreAwaitsSavedData: a volume that is first mounted during a backup has data in
// it, although its object says that its node may create an empty directory.
func TestRestoreAwaitsSavedData(t *testing.T) {
	t.Parallel()
	const persistentVolume = `{"apiVersion":"v1","kind":"PersistentVolume","metadata":{"name":%q},"spec":{
		"accessModes":["ReadWriteOnce"],"capacity":{"storage":"1Mi"},"local":{"path":"/writ/volumes/%[1]s"},
		"nodeAffinity":{"required":{"nodeSelectorTerms":[{"matchExpressions":[{"key":"kubernetes.io/hostname","operator":"In","values":["n"]}]}]}}}}`
	c := start(t, t.TempDir()).admin(t)
	create(t, c, doc(t, persistentVolume, "saved"))
	create(t, c, doc(t, persistentVolume, "unused"))

	stream, err := c.OpenBackup(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer stream.Close()
	file := writeBackupWithVolume(t, stream, "saved")

	data := filepath.Join(t.TempDir(), "data")
	if _, err := (server.BackupFile{Path: file}).Restore(server.Options{Data: data}); err != nil {
		t.Fatal(err)
	}
	volumes, err := controller.List[corev1.PersistentVolume](t.Context(), start(t, data).admin(t), api.PersistentVolume, "")
	if err != nil {
		t.Fatal(err)
	}

	var got []string
	for _, v := range volumes {
		got = append(got, strings.TrimSpace(v.Name+" "+v.Annotations[volume.StateAnnotation]))
	}
	slices.Sort(got)
	if diff := cmp.Diff([]string{"saved created", "unused"}, got); diff != "" {
		t.Error(diff)
	}
}

// writeBackupWithVolume adds the section of one volume to a backup of objects.
func writeBackupWithVolume(t *testing.T, objects io.Reader, name string) (path string) {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	found, err := backup.Read(objects, nil)
	check(err)
	f, err := os.Create(filepath.Join(t.TempDir(), "backup"))
	check(err)
	defer f.Close()

	out, err := backup.BeginVolumes(f, found.Header, found.State.View())
	check(err)
	check(out.Begin(section.Header{Kind: section.Volume, Name: name}))
	check(out.End(section.Trailer{Bytes: 1}))
	check(out.Close())
	return f.Name()
}
