//go:build linux

package setup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/writ-dev/writ/internal/atomicfile"
	"github.com/writ-dev/writ/nodeagent/image"
	"github.com/writ-dev/writ/nodeagent/runtime"
)

// Images implements the image methods of runtime.Engine.
type Images struct{ Store *image.Store }

var _ runtime.Importer = Images{}

// Image looks an image up and unpacks it.
func (r Images) Image(ctx context.Context, ref string) (runtime.ImageInfo, error) {
	root, release, err := r.Acquire(ctx, ref)
	if err != nil {
		return runtime.ImageInfo{Uploaded: r.Store.IsUploaded(ref)}, err
	}
	release()
	return DescribeImage(root), nil
}

// DescribeImage returns what the agent reports of an image.
func DescribeImage(root image.Rootfs) runtime.ImageInfo {
	return runtime.ImageInfo{ID: root.ConfigDigest, RepoDigest: root.Digest, Pulled: root.Pulled, Uploaded: root.Uploaded}
}

// Acquire is image.Store.Acquire with the errors of package runtime.
func (r Images) Acquire(ctx context.Context, ref string) (root image.Rootfs, release func(), err error) {
	if _, err := image.ParseReference(ref); err != nil {
		return root, nil, fmt.Errorf("%w: %w", runtime.ErrInvalidImageName, err)
	}
	root, release, err = r.Store.Acquire(ctx, ref)
	if errors.Is(err, image.ErrNotFound) {
		err = fmt.Errorf("%s: %w", ref, runtime.ErrImageNotFound)
	}
	return root, release, markDiskFull(err)
}

// diskFullError is a runtime.ErrDiskFull with the image store's message.
type diskFullError struct{ error }

func (e diskFullError) Unwrap() []error { return []error{e.error, runtime.ErrDiskFull} }

func markDiskFull(err error) error {
	if atomicfile.IsDiskFull(err) {
		return diskFullError{err}
	}
	return err
}

// PullImage fetches an image from its registry and unpacks it.
func (r Images) PullImage(ctx context.Context, ref string, c runtime.PullConfig) (runtime.ImageInfo, error) {
	options := image.PullOptions{Progress: c.Progress}
	for _, secret := range c.Secrets {
		options.Secrets = append(options.Secrets, image.PullSecret(secret))
	}
	pulled, err := r.Store.Pull(ctx, ref, options)
	if err != nil {
		return runtime.ImageInfo{}, markDiskFull(err)
	}
	return r.Image(ctx, pulled.Ref)
}

// ImportImage stores and unpacks an image that was uploaded to the cluster.
func (r Images) ImportImage(ctx context.Context, ref string, open func(context.Context) (io.ReadCloser, error)) (runtime.ImageInfo, error) {
	if err := r.Store.Import(ctx, ref, open); err != nil {
		return runtime.ImageInfo{}, markDiskFull(err)
	}
	return r.Image(ctx, ref)
}

// PruneImages removes pulled images that no process sharing the store uses.
func (r Images) PruneImages(_ context.Context, c runtime.PruneConfig) ([]string, error) {
	removed, err := r.Store.Prune(image.PruneOptions(c))
	var digests []string
	for _, entry := range removed {
		digests = append(digests, entry.Digest)
	}
	slices.Sort(digests)
	return slices.Compact(digests), err
}
