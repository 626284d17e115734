package image

import (
	"context"
	"fmt"
	"io"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
)

// Save writes the stored image ref to w in the format of `docker save`, under the
// name tag. Layers are written as they are stored, compressed or not.
//
// The format has no place for the manifest, so the image may have another digest
// once it is loaded. Refer to it by tag.
func (s *Store) Save(ctx context.Context, ref, tag string, w io.Writer) error {
	if err := s.save(ctx, ref, tag, w); err != nil {
		return fmt.Errorf("save image %s: %w", ref, err)
	}
	return nil
}

func (s *Store) save(ctx context.Context, ref, tag string, w io.Writer) error {
	parsedTag, err := name.NewTag(tag)
	if err != nil {
		return fmt.Errorf("parse tag %q: %w", tag, err)
	}

	entry, release, err := s.leaseEntry(ctx, ref)
	if err != nil {
		return err
	}
	defer release()

	img, err := layout.Path(s.dir).Image(entry.Digest)
	if err != nil {
		return err
	}

	return tarball.Write(parsedTag, img, contextWriter{ctx: ctx, w: w})
}

// contextWriter fails once ctx is done. Package tarball takes no context.
type contextWriter struct {
	ctx context.Context
	w   io.Writer
}

func (c contextWriter) Write(p []byte) (int, error) {
	if c.ctx.Err() != nil {
		return 0, context.Cause(c.ctx)
	}
	return c.w.Write(p)
}
