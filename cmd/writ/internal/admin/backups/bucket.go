package backups

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/server"
	"github.com/writ-dev/writ/cmd/writ/internal/admin/s3"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
)

// bucket is S3-compatible storage. That cannot rename, so a backup is uploaded to its
// final key, and a marker says that it has been verified.
type bucket struct {
	client *s3.Client
	// root is s3://BUCKET/.
	root string
	ui   *terminal.Printer
}

func (b *bucket) toKey(path string) string { return strings.TrimPrefix(path, b.root) }

func (b *bucket) list(ctx context.Context, dir string) (names []string, _ error) {
	keys, err := b.client.List(ctx, b.toKey(dir))
	if err != nil {
		return nil, fmt.Errorf("list %s: %w", dir, err)
	}
	for _, key := range keys {
		names = append(names, strings.TrimPrefix(key, b.toKey(dir)))
	}
	return names, nil
}

func (b *bucket) join(dir, name string) string { return dir + name }

func (b *bucket) isBackup(ctx context.Context, path string) (bool, error) {
	isBackup, err := b.probeObject(ctx, path)
	if s3.IsNotFound(err) { // A concurrent run has pruned it.
		return false, nil
	}
	return isBackup, err
}

// probeObject reports whether an object begins like a backup, and fails if it is absent.
func (b *bucket) probeObject(ctx context.Context, path string) (bool, error) {
	object, err := b.client.Open(ctx, b.toKey(path))
	if err != nil {
		return false, fmt.Errorf("read %s: %w", path, err)
	}
	defer object.Close()

	isBackup, err := server.IsBackup(object)
	if err != nil {
		return false, fmt.Errorf("read %s: %w", path, err)
	}
	return isBackup, nil
}

func (b *bucket) checkReplaceable(ctx context.Context, path string) error {
	isBackup, err := b.probeObject(ctx, path)
	switch {
	case isBackup || s3.IsNotFound(err):
		return nil
	case err != nil:
		return err
	}
	return fmt.Errorf("%s exists and is not a backup; choose another name, or end it with / for a directory", path)
}

// needsMarker is false for the backups of earlier releases, which got their key only after
// they had been verified.
func (b *bucket) needsMarker(ctx context.Context, path string, _ bool) (bool, error) {
	metadata, err := b.client.ReadMetadata(ctx, b.toKey(path))
	if s3.IsNotFound(err) { // A concurrent run has pruned it, so it must not count.
		return true, nil
	}
	if err != nil {
		return false, fmt.Errorf("read %s: %w", path, err)
	}
	return metadata[markerMetadata] != "", nil
}

// listMarkers returns the paths of the markers that a backup has.
func (b *bucket) listMarkers(ctx context.Context, path string) (markers []string, _ error) {
	suffixes, err := b.list(ctx, path)
	for _, suffix := range suffixes {
		if slices.Contains(markerSuffixes, suffix) {
			markers = append(markers, path+suffix)
		}
	}
	return markers, err
}

// remove deletes only the markers that exist, because a versioned bucket records every deletion.
func (b *bucket) remove(ctx context.Context, path string) error {
	markers, err := b.listMarkers(ctx, path)
	if err != nil {
		return err
	}

	for _, object := range append([]string{path}, markers...) {
		if err := b.deleteObject(ctx, object); err != nil {
			return err
		}
	}
	return nil
}

func (b *bucket) deleteObject(ctx context.Context, path string) error {
	if err := b.client.Delete(ctx, b.toKey(path)); err != nil {
		return fmt.Errorf("delete %s: %w", path, err)
	}
	return nil
}

func (b *bucket) newSource(ctx context.Context, path, keyFile string) server.BackupSource {
	return server.BackupSource{Path: path, KeyFile: keyFile, Open: b.newOpener(ctx, path)}
}

// newOpener relies on a source's first read being the one that verifies it. Later reads
// must find the same content.
func (b *bucket) newOpener(ctx context.Context, path string) func() (io.ReadCloser, error) {
	var first *s3.Download
	return func() (io.ReadCloser, error) {
		object, err := b.client.Open(ctx, b.toKey(path))
		if err != nil {
			return nil, err
		}

		if first == nil {
			first = object
			return showProgress(b.ui, "verifying", object, object.Size), nil
		}
		if object.ETag != first.ETag {
			_ = object.Close()
			return nil, s3.ErrReplaced
		}
		return showProgress(b.ui, "restoring", object, object.Size), nil
	}
}
