//go:build linux

package sandbox

import (
	"context"
	"io"

	"github.com/writ-dev/writ/nodeagent/runtime"
)

// Image looks an image up and unpacks it.
func (r *Runtime) Image(ctx context.Context, ref string) (runtime.ImageInfo, error) {
	return r.images.Image(ctx, ref)
}

// PullImage fetches an image from its registry and unpacks it.
func (r *Runtime) PullImage(ctx context.Context, ref string, c runtime.PullConfig) (runtime.ImageInfo, error) {
	return r.images.PullImage(ctx, ref, c)
}

// ImportImage stores and unpacks an image that was uploaded to the cluster.
func (r *Runtime) ImportImage(ctx context.Context, ref string, open func(context.Context) (io.ReadCloser, error)) (runtime.ImageInfo, error) {
	return r.images.ImportImage(ctx, ref, open)
}

// PruneImages removes pulled images that no process sharing the store uses.
func (r *Runtime) PruneImages(ctx context.Context, c runtime.PruneConfig) ([]string, error) {
	return r.images.PruneImages(ctx, c)
}
