package image

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/writ-dev/writ/internal/imagearchive"
)

// Export writes the upload archive of a stored image.
func (s *Store) Export(ctx context.Context, ref string, w io.Writer) error {
	entry, release, err := s.leaseEntry(ctx, ref)
	if err != nil {
		return err
	}
	defer release()
	manifest, err := s.manifest(entry.Digest)
	if err != nil {
		return err
	}
	blobs, err := imagearchive.ListBlobs(manifest)
	if err != nil {
		return err
	}
	archive := tar.NewWriter(w)
	for _, blob := range append([]v1.Descriptor{entry}, blobs...) {
		file, err := os.Open(s.blobPath(blob.Digest.Hex))
		if err != nil {
			return err
		}
		if err := errors.Join(imagearchive.WriteBlob(archive, blob, file), file.Close()); err != nil {
			return err
		}
	}
	return archive.Close()
}

// Import stores an image that a namespace has uploaded to the cluster. ref has a digest,
// and open returns its upload archive. Concurrent imports of one image read it once.
func (s *Store) Import(ctx context.Context, ref string, open func(context.Context) (io.ReadCloser, error)) error {
	r, err := ParseReference(ref)
	if err != nil {
		return err
	}
	digest, err := v1.NewHash(r.Digest)
	if err != nil {
		return err
	}
	unlock, err := s.lockTask(ctx, "pull-"+digest.Hex)
	if err != nil {
		return s.explainDiskFull(err)
	}
	defer unlock()
	if _, err := s.Resolve(ref); err == nil {
		return nil
	}
	archive, err := open(ctx)
	if err != nil {
		return err
	}
	defer archive.Close()
	return s.explainDiskFull(s.importArchive(ctx, archive, digest))
}

func (s *Store) importArchive(ctx context.Context, archive io.Reader, digest v1.Hash) error {
	staging, err := s.makeTaskDir("pull-" + digest.Hex)
	if err != nil {
		return err
	}
	defer os.RemoveAll(staging)
	var blobs []v1.Descriptor // the manifest, the config, the layers
	if err := imagearchive.Read(archive, digest.String(), func(blob v1.Descriptor, content io.Reader) error {
		blobs = append(blobs, blob)
		return writeBlob(filepath.Join(staging, blob.Digest.Hex), blob.Digest, content)
	}); err != nil {
		return err
	}
	file, err := os.Open(filepath.Join(staging, blobs[1].Digest.Hex))
	if err != nil {
		return err
	}
	config, err := v1.ParseConfigFile(io.LimitReader(file, imagearchive.MaxManifest))
	if err := errors.Join(err, file.Close()); err != nil {
		return fmt.Errorf("config %s: %w", blobs[1].Digest, err)
	}
	if err := checkPlatform(config); err != nil {
		return err
	}
	release, err := s.leaseImage(ctx, digest.Hex)
	if err != nil {
		return err
	}
	defer release()
	// Its name is the digest, so that no tag leads to it.
	return s.commitStaged(staging, blobs[0], digest.String(), origin{pulled: true, uploaded: true})
}

// IsUploaded reports whether the store has an image only through Import. Such an
// image belongs to the namespaces that uploaded it.
func (s *Store) IsUploaded(ref string) bool {
	_, entry, err := s.findEntry(ref)
	return err == nil && originOf(entry).uploaded
}

// isSharedBlob reports whether a blob is part of an image that any pod may run. A pull
// may reuse no other: a manifest that merely names a layer must not obtain it.
func (s *Store) isSharedBlob(blob v1.Hash) bool {
	index, err := s.readIndex()
	return err == nil && slices.ContainsFunc(index.Manifests, func(entry v1.Descriptor) bool {
		if originOf(entry).uploaded {
			return false
		}
		m, err := s.manifest(entry.Digest)
		return err == nil && slices.ContainsFunc(append(m.Layers, m.Config), func(d v1.Descriptor) bool { return d.Digest == blob })
	})
}
