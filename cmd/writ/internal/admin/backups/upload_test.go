package backups

import (
	"bytes"
	"context"
	"io"
	"maps"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/server"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
)

// addMarkers returns the paths of complete backups and of their markers.
func addMarkers(backups ...string) (paths []string) {
	for _, backup := range backups {
		paths = append(paths, backup, backup+completeSuffix)
	}
	return paths
}

func isMarkerUpload(r *http.Request) bool {
	return r.Method == http.MethodPut && isMarker(path.Base(r.URL.Path))
}

// openDirectory returns the directory of a backup.
func (l *bucketLab) openDirectory(backup string) directory {
	store, err := location{bucket: "bucket"}.openStorage(&terminal.Printer{Err: &l.stderr})
	check(l.t, err)
	return directory{store: store, path: testDir, cluster: fileName.FindStringSubmatch(path.Base(backup))[1]}
}

// newRequest asks for volumes, so a stream of only the objects makes an incomplete backup.
func (l *bucketLab) newRequest(paths targetPaths, open func(context.Context) (io.ReadCloser, error)) saveRequest {
	return saveRequest{open: open, paths: paths, keyFile: l.keyFile, withVolumes: true}
}

// killBeforeMarker leaves what a client leaves that is killed after its upload at some time.
func (l *bucketLab) killBeforeMarker(d directory, at time.Time) string {
	ctx, cancel := context.WithCancel(l.t.Context())
	defer cancel()
	l.fault.Store(&fault{isMarkerUpload, func(w http.ResponseWriter, r *http.Request) {
		cancel()
		cutUpload(w, r)
	}})
	defer l.fault.Store(nil)

	paths, err := d.chooseNames(ctx, true, at)
	check(l.t, err)
	_, err = d.store.save(ctx, l.newRequest(paths, l.cluster.OpenBackupWithVolumes))
	expectFailure(l.t, err, "counts as unverified")
	return paths.complete
}

func (l *bucketLab) saveIncomplete(d directory) string {
	paths, err := d.chooseNames(l.t.Context(), true, time.Now())
	check(l.t, err)
	info, err := d.store.save(l.t.Context(), l.newRequest(paths, l.cluster.OpenBackup))
	check(l.t, err)
	return info.File
}

func (l *bucketLab) expectRestore(dir, want string, warnings ...string) {
	l.t.Helper()
	l.stderr.Reset()
	result, err := l.restore(dir, filepath.Join(l.t.TempDir(), "data"))
	if err != nil || filepath.Base(result.File) != filepath.Base(want) {
		l.t.Errorf("restored %s, want %s: %v", result.File, want, err)
	}

	for _, warning := range warnings {
		if !regexp.MustCompile(warning).Match(l.stderr.Bytes()) {
			l.t.Errorf("no warning matches %q:\n%s", warning, &l.stderr)
		}
	}
}

func TestKillBetweenUploadAndMarker(t *testing.T) {
	l := newBucketLab(t)
	good := l.mustBackUp(Options{Path: testDir, Volumes: true})
	d := l.openDirectory(good)
	old := l.killBeforeMarker(d, time.Now().Add(-2*abandonedAge))
	recent := l.killBeforeMarker(d, time.Now())
	l.expectRestore(testDir, good, "-000002-.*unverified", "-000003-.*unverified")

	// A backup without volumes supersedes no full backup, but an old marker without a backup goes.
	l.send(http.MethodPut, testDir+"writ-"+d.cluster+"-000004-20200101T000000Z.full.backup"+completeSuffix, markerText)
	objects := l.mustBackUp(Options{Path: testDir, Keep: api.BackupRetention{Last: 1}})
	l.expectObjects(append(addMarkers(good, objects), old, recent)...)
	if !strings.Contains(objects, "-000005-") {
		t.Errorf("the next backup is %s", objects)
	}

	// The recent upload could belong to a concurrent run, and it takes no place of --keep.
	full := l.mustBackUp(Options{Path: testDir, Volumes: true, Keep: api.BackupRetention{Last: 2}})
	l.expectObjects(append(addMarkers(good, objects, full), recent)...)
}

func TestFailedReadBackKeepsObjectUnmarked(t *testing.T) {
	l := newBucketLab(t)
	good := l.mustBackUp(Options{Path: testDir})

	for i, handle := range []http.HandlerFunc{l.cutDownload, refuse(503, "SlowDown")} {
		l.fault.Store(&fault{l.isReadBack, handle})
		_, err := l.backUp(t.Context(), Options{Path: testDir, Keep: api.BackupRetention{Last: 1}})
		expectFailure(t, err, "is unverified because it could not be read back")
		if objects := l.readObjects(); len(objects) != 3+i {
			t.Errorf("the bucket has %v", objects)
		}
	}
	l.expectRestore(testDir, good, "unverified")
}

func TestIncompleteBackupInBucketDirectory(t *testing.T) {
	l := newBucketLab(t)
	full := l.mustBackUp(Options{Path: testDir, Volumes: true})
	d := l.openDirectory(full)
	l.saveIncomplete(d)
	incomplete := l.saveIncomplete(d)

	_, err := d.prune(t.Context(), incomplete, api.BackupRetention{Last: 1})
	check(t, err)
	l.expectObjects(append(addMarkers(full), incomplete, incomplete+incompleteSuffix)...)
	l.expectRestore(testDir, full, "-000003-.*incomplete")

	_, err = l.backUp(t.Context(), Options{Path: full})
	expectFailure(t, err, "is a backup of its directory")
}

func TestDownloadedBucket(t *testing.T) {
	l := newBucketLab(t)
	full := l.mustBackUp(Options{Path: testDir, Volumes: true})
	l.saveIncomplete(l.openDirectory(full))
	unverified := l.killBeforeMarker(l.openDirectory(full), time.Now())

	dir := t.TempDir()
	for object := range l.readObjects() {
		check(t, os.WriteFile(filepath.Join(dir, path.Base(object)), []byte(l.send(http.MethodGet, object, "")), 0o600))
	}
	l.expectRestore(dir, full, "-000002-.*incomplete", "-000003-.*unverified")

	local := filepath.Base(l.mustBackUp(Options{Path: dir, Volumes: true, Keep: api.BackupRetention{Last: 1}}))
	l.expectRestore(dir, local)
	if names, err := (disk{}).list(t.Context(), dir); !slices.Equal(names, []string{path.Base(unverified), local, local + completeSuffix}) {
		t.Errorf("the directory has %q: %v", names, err)
	}
}

func TestSingleKeyKeepsCompleteBackup(t *testing.T) {
	l := newBucketLab(t)
	single := l.mustBackUp(Options{Path: testDir + "single", Volumes: true})
	paths := targetPaths{complete: single, incomplete: single + ".incomplete"}
	before := l.readObjects()

	store, err := location{bucket: "bucket"}.openStorage(&terminal.Printer{Err: &l.stderr})
	check(t, err)
	save := func(open func(context.Context) (io.ReadCloser, error)) (server.BackupInfo, error) {
		return store.save(t.Context(), l.newRequest(paths, open))
	}

	stream, err := l.cluster.OpenBackupWithVolumes(t.Context())
	check(t, err)
	defer stream.Close()
	whole, err := io.ReadAll(stream)
	check(t, err)

	// The stream ends without an error, at lengths that are denser towards its end.
	for missing := 1; missing < len(whole); missing += 1 + missing/8 {
		_, err := save(func(context.Context) (io.ReadCloser, error) {
			return io.NopCloser(bytes.NewReader(whole[:len(whole)-missing])), nil
		})
		if after := l.readObjects(); err == nil || !maps.Equal(after, before) {
			t.Fatalf("without its last %d bytes, a backup changed the objects to %v: %v", missing, after, err)
		}
	}

	if info, err := save(l.cluster.OpenBackup); err != nil || info.File != paths.incomplete {
		t.Errorf("saved %s: %v", info.File, err)
	}

	// The second attempt has all volumes.
	open := l.cluster.OpenBackup
	_, err = save(func(ctx context.Context) (io.ReadCloser, error) {
		defer func() { open = l.cluster.OpenBackupWithVolumes }()
		return open(ctx)
	})
	expectFailure(t, err, "single is unchanged")

	l.expectObjects(single, paths.incomplete)
	if l.readObjects()[single] != before[single] || strings.Contains(l.listUnfinished(), "<Upload>") {
		t.Error("the complete backup was replaced, or an upload is left")
	}
}

func TestRetentionRefusesDeletion(t *testing.T) {
	l := newBucketLab(t)
	first := l.mustBackUp(Options{Path: testDir})
	l.fault.Store(&fault{func(r *http.Request) bool { return r.Method == http.MethodDelete }, refuse(403, "RetentionPolicyNotMet")})

	second, err := l.backUp(t.Context(), Options{Path: testDir, Keep: api.BackupRetention{Last: 1}})
	expectFailure(t, err, "the bucket's retention forbids")
	l.expectObjects(addMarkers(first, second)...)
}
