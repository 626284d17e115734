package image

import (
	"archive/tar"
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

// An upload archive carries one image to a cluster and on to its nodes. It is a tar
// stream of the manifest, the config and the layers, in that order, each named by its
// digest. It holds every blob, so only someone who has the image can make one.

// MaxArchiveBytes bounds the blobs of an upload archive together.
const MaxArchiveBytes = 1 << 30

// maxArchiveBlobs bounds their number.
const maxArchiveBlobs = 256

// The faults of an upload archive.
var (
	ErrInvalidArchive  = errors.New("the image archive is corrupt")
	ErrArchiveTooLarge = fmt.Errorf("the image is larger than %d GiB or has more than %d layers", MaxArchiveBytes>>30, maxArchiveBlobs-1)
)

// listBlobs returns the blobs that follow a manifest in its archive.
func listBlobs(m *v1.Manifest) (blobs []v1.Descriptor, err error) {
	if len(m.Layers) >= maxArchiveBlobs {
		return nil, ErrArchiveTooLarge
	}
	left := int64(MaxArchiveBytes)
	for _, blob := range append([]v1.Descriptor{m.Config}, m.Layers...) {
		switch {
		case blob.Digest.Algorithm != "sha256" || blob.Size < 0:
			return nil, fmt.Errorf("%w: its manifest needs a sha256 digest and a size for each blob", ErrInvalidArchive)
		case slices.ContainsFunc(blobs, func(d v1.Descriptor) bool { return d.Digest == blob.Digest }):
		case blob.Size > left:
			return nil, ErrArchiveTooLarge
		default:
			blobs, left = append(blobs, blob), left-blob.Size
		}
	}
	return blobs, nil
}

func writeArchiveEntry(w *tar.Writer, blob v1.Descriptor, content io.Reader) error {
	if err := w.WriteHeader(&tar.Header{Name: blob.Digest.String(), Size: blob.Size, Mode: 0o644, Typeflag: tar.TypeReg}); err != nil {
		return err
	}
	_, err := io.Copy(w, content)
	return err
}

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
	blobs, err := listBlobs(manifest)
	if err != nil {
		return err
	}
	archive := tar.NewWriter(w)
	for _, blob := range append([]v1.Descriptor{entry}, blobs...) {
		file, err := os.Open(s.blobPath(blob.Digest.Hex))
		if err != nil {
			return err
		}
		if err := errors.Join(writeArchiveEntry(archive, blob, file), file.Close()); err != nil {
			return err
		}
	}
	return archive.Close()
}

// CopyArchive copies the upload archive of the image with the given digest, and verifies
// it on the way. The copy has nothing but the blobs. After an error it is incomplete.
func CopyArchive(w io.Writer, r io.Reader, digest string) error {
	archive := tar.NewWriter(w)
	err := readUploadArchive(r, digest, func(blob v1.Descriptor, content io.Reader) error { return writeArchiveEntry(archive, blob, content) })
	if err != nil {
		return err
	}
	return archive.Close()
}

// readUploadArchive passes each blob to consume, the manifest first, and verifies it afterwards.
func readUploadArchive(r io.Reader, digest string, consume func(v1.Descriptor, io.Reader) error) error {
	root, err := v1.NewHash(digest)
	if err != nil {
		return err
	}
	archive := tar.NewReader(r)
	readBlob := func(blob v1.Descriptor, consume func(v1.Descriptor, io.Reader) error) error {
		h, err := archive.Next()
		if err != nil {
			return fmt.Errorf("%w: blob %s: %w", ErrInvalidArchive, blob.Digest, err)
		}
		if blob.Digest == root && h.Size <= maxManifest {
			blob.Size = h.Size
		}
		if h.Name != blob.Digest.String() || h.Size != blob.Size || h.Typeflag != tar.TypeReg || isSparse(h) {
			return fmt.Errorf("%w: blob %s is missing or has the wrong size", ErrInvalidArchive, blob.Digest)
		}
		sum := sha256.New()
		err = consume(blob, io.TeeReader(archive, sum))
		if err == nil && hex.EncodeToString(sum.Sum(nil)) != blob.Digest.Hex {
			err = errWrongDigest
		}
		if errors.Is(err, errWrongDigest) || errors.Is(err, io.ErrUnexpectedEOF) {
			return fmt.Errorf("%w: blob %s: %w", ErrInvalidArchive, blob.Digest, err)
		}
		return err
	}
	var raw bytes.Buffer
	if err := readBlob(v1.Descriptor{Digest: root}, func(_ v1.Descriptor, content io.Reader) error {
		_, err := raw.ReadFrom(content)
		return err
	}); err != nil {
		return err
	}
	manifest, err := v1.ParseManifest(bytes.NewReader(raw.Bytes()))
	if err != nil {
		return fmt.Errorf("%w: manifest: %w", ErrInvalidArchive, err)
	}
	blobs, err := listBlobs(manifest)
	if err != nil {
		return err
	}
	if err := consume(v1.Descriptor{Digest: root, Size: int64(raw.Len()), MediaType: cmp.Or(manifest.MediaType, types.OCIManifestSchema1)}, &raw); err != nil {
		return err
	}
	for _, blob := range blobs {
		if err := readBlob(blob, consume); err != nil {
			return err
		}
	}
	return nil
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
	if err := readUploadArchive(archive, digest.String(), func(blob v1.Descriptor, content io.Reader) error {
		blobs = append(blobs, blob)
		return writeBlob(filepath.Join(staging, blob.Digest.Hex), blob.Digest, content)
	}); err != nil {
		return err
	}
	file, err := os.Open(filepath.Join(staging, blobs[1].Digest.Hex))
	if err != nil {
		return err
	}
	config, err := v1.ParseConfigFile(io.LimitReader(file, maxManifest))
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
