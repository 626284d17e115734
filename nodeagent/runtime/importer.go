package runtime

import (
	"context"
	"io"
)

// Importer is a Runtime that stores the images that are uploaded to the cluster.
type Importer interface {
	// ImportImage stores and unpacks the image with the digest of ref. It calls open
	// for the upload archive unless the store has the image.
	ImportImage(ctx context.Context, ref string, open func(context.Context) (io.ReadCloser, error)) (ImageInfo, error)
}
