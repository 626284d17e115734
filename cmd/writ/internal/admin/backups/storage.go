package backups

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/writ-dev/writ/cluster/server"
	"github.com/writ-dev/writ/cmd/writ/internal/admin/s3"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/internal/atomicfile"
)

// storage is a disk or a bucket. Its paths are those that the user sees.
type storage interface {
	// list returns the names of all files in a directory.
	list(ctx context.Context, dir string) ([]string, error)
	join(dir, name string) string
	// isBackup looks only at the start of a file.
	isBackup(ctx context.Context, path string) (bool, error)
	// needsMarker reports whether a backup that has no marker is unverified. followsMarked
	// tells whether an earlier backup of its cluster has a marker.
	needsMarker(ctx context.Context, path string, followsMarked bool) (bool, error)
	// remove deletes a backup and then its marker, so that an interrupt leaves only the marker.
	remove(ctx context.Context, path string) error
	// save returns a backup's description only after it has been read back and verified.
	save(ctx context.Context, r saveRequest) (server.BackupInfo, error)
	// newSource returns a source whose reads end with ctx.
	newSource(ctx context.Context, path, keyFile string) server.BackupSource
}

type saveRequest struct {
	// open requests the backup from the cluster, which may pause pods until it has been read.
	open        func(context.Context) (io.ReadCloser, error)
	paths       targetPaths
	keyFile     string
	withVolumes bool
}

// isIncomplete reports whether a verified backup lacks a volume that was requested.
func (r saveRequest) isIncomplete(info server.BackupInfo) bool {
	return r.withVolumes && checkVolumes(info) != nil
}

// openStorage sends no request.
func (l location) openStorage(ui *terminal.Printer) (storage, error) {
	if l.bucket == "" {
		return disk{}, nil
	}

	config, err := s3.LoadConfig(os.Getenv)
	if err != nil {
		return nil, err
	}
	return &bucket{client: s3.New(config, l.bucket), root: s3Scheme + l.bucket + "/", ui: ui}, nil
}

// findSource returns the backup that the options name, or the latest in their directory.
// older has the directory's earlier backups, the newest first.
func findSource(ctx context.Context, ui *terminal.Printer, o RestoreOptions) (source server.BackupSource, older []entry, _ error) {
	from, err := parseLocation(o.Path)
	if err != nil {
		return source, nil, err
	}
	store, err := from.openStorage(ui)
	if err != nil {
		return source, nil, err
	}
	if !from.isDir && from.bucket != "" {
		if names, _ := store.list(ctx, from.path+"/"); len(names) > 0 { // Reading it reports any failure.
			ui.Warnf("%[1]s is read as one file; write %[1]s/ for the directory of that name", from.path)
		}
	}
	if !from.isDir {
		return store.newSource(ctx, from.path, o.KeyFile), nil, nil
	}

	path, newer, older, err := directory{store: store, path: from.path}.findLatest(ctx)
	if err != nil {
		return source, nil, err
	}
	ui.Step("using", "%s", path)
	warnOfNewer(ui, newer)
	return store.newSource(ctx, path, o.KeyFile), older, nil
}

// warnOfNewer names each backup whose name may hide why a restore passed over it.
func warnOfNewer(ui *terminal.Printer, newer []entry) {
	lacking := 0
	for _, e := range newer {
		if e.kind != kindObjects {
			ui.Warnf("passed over %s, which is %s; name it to use it instead", e.path, e.kind)
		} else {
			lacking++
		}
	}
	if lacking > 0 {
		ui.Warnf("%d newer backups lack all volumes; name one to use it instead", lacking)
	}
}

// disk is the local file system.
type disk struct{}

func (disk) list(_ context.Context, dir string) (names []string, _ error) {
	files, err := os.ReadDir(dir)
	for _, f := range files {
		if f.Type().IsRegular() {
			names = append(names, f.Name())
		}
	}
	return names, err
}

func (disk) join(dir, name string) string { return filepath.Join(dir, name) }

func (disk) isBackup(_ context.Context, path string) (bool, error) {
	return server.BackupFile{Path: path}.CheckReplaceable() == nil, nil
}

// needsMarker goes by the order, because the download of a bucket drops the metadata.
func (disk) needsMarker(_ context.Context, _ string, followsMarked bool) (bool, error) {
	return followsMarked, nil
}

func (disk) remove(_ context.Context, path string) error {
	if err := os.Remove(path); err != nil {
		return err
	}

	for _, suffix := range markerSuffixes {
		if err := os.Remove(path + suffix); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

func (d disk) save(ctx context.Context, r saveRequest) (server.BackupInfo, error) {
	atomicfile.RemoveLeftovers(filepath.Dir(r.paths.complete))

	stream, err := r.open(ctx)
	if err != nil {
		return server.BackupInfo{}, err
	}
	defer stream.Close()

	file := server.BackupFile{Path: r.paths.complete, KeyFile: r.keyFile}
	if r.withVolumes {
		file.Path = r.paths.incomplete
	}
	info, err := file.Save(explainingReader{stream})
	if failure, ok := errors.AsType[*fs.PathError](err); ok && failure.Path == r.paths.incomplete {
		failure.Path = r.paths.complete // The other name would suggest that a part was saved.
	}
	if err != nil {
		return info, err
	}

	if r.withVolumes && !r.isIncomplete(info) {
		if err := atomicfile.Rename(info.File, r.paths.complete); err != nil {
			return info, err
		}
		info.File = r.paths.complete
	}
	return info, d.continueMarkers(ctx, r, info)
}

// continueMarkers marks a new backup in the download of a bucket, where it would otherwise
// count as unverified.
func (d disk) continueMarkers(ctx context.Context, r saveRequest, info server.BackupInfo) error {
	if !r.paths.isNumbered {
		return nil
	}

	names, err := d.list(ctx, filepath.Dir(info.File))
	if err != nil || !slices.ContainsFunc(names, isMarker) {
		return err
	}
	return atomicfile.WriteFile(r.chooseMarker(info), []byte(markerText), atomicfile.Options{Mode: 0o600})
}

func (disk) newSource(_ context.Context, path, keyFile string) server.BackupSource {
	return server.BackupFile{Path: path, KeyFile: keyFile}.Source()
}
