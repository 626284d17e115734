package image

import (
	"context"
	"net/http"
	"slices"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/layout"
)

// resolved is this machine's image, and the indexes that lead to it.
type resolved struct {
	image   v1.Image
	indexes []string
}

// findUnchanged returns the stored image if the registry still has it under the pulled
// name. It sends only a HEAD request, which registries do not count as a pull. If the
// answer is of no use, it returns nothing and leaves the decision to a GET request.
func (p *pull) findUnchanged(ctx context.Context) (*resolved, error) {
	candidates := p.store.listRepository(p.repository)
	if len(candidates) == 0 {
		return nil, nil
	}

	head, err := p.client.Head(ctx, p.at.actual)
	if httpStatus(err) == http.StatusTooManyRequests {
		return nil, err
	}
	if err != nil {
		return nil, nil
	}

	i := slices.IndexFunc(candidates, Reference{Digest: head.Digest.String()}.matches)
	if i < 0 {
		return nil, nil
	}
	return p.store.openIntact(candidates[i]), nil
}

// listRepository returns the images that have a name in a repository, except uploads. A
// registry must not get at the images of others merely by naming their digests.
func (s *Store) listRepository(name string) []v1.Descriptor {
	index, err := s.readIndex()
	if err != nil {
		return nil // adding the image reports it
	}

	return slices.DeleteFunc(slices.Clone(index.Manifests), func(d v1.Descriptor) bool {
		r, err := ParseReference(d.Annotations[refAnnotation])
		return err != nil || r.Name != name || originOf(d).uploaded
	})
}

// openIntact returns nil if an image's manifest or config is damaged, or for another platform.
func (s *Store) openIntact(entry v1.Descriptor) *resolved {
	img, err := layout.Path(s.dir).Image(entry.Digest)
	if err != nil {
		return nil
	}

	// This keeps the manifest in memory, in case the image is removed meanwhile.
	if digest, err := img.Digest(); err != nil || digest != entry.Digest {
		return nil
	}
	manifest, err := img.Manifest()
	if err != nil {
		return nil
	}
	if config, err := s.config(entry.Digest, manifest); err != nil || checkPlatform(config) != nil {
		return nil
	}
	return &resolved{image: img, indexes: originOf(entry).indexes}
}
