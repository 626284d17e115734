// Package imagearchive reads and writes upload archives, which carry one image to a
// cluster and on to its nodes. An archive is a tar stream of the manifest, the config and
// the layers, in that order, each named by its digest. It holds every blob, so only
// someone who has the image can make one.
package imagearchive

import (
	"archive/tar"
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

// MaxBytes bounds the blobs of an upload archive together.
const MaxBytes = 1 << 30

// maxBlobs bounds their number.
const maxBlobs = 256

// MaxManifest bounds index, manifest and config documents, in bytes.
const MaxManifest = 4 << 20

// The faults of an upload archive.
var (
	ErrInvalid     = errors.New("the image archive is corrupt")
	ErrTooLarge    = fmt.Errorf("the image is larger than %d GiB or has more than %d layers", MaxBytes>>30, maxBlobs-1)
	ErrWrongDigest = errors.New("content does not match its digest")
)

// ListBlobs returns the blobs that follow a manifest in its archive.
func ListBlobs(m *v1.Manifest) (blobs []v1.Descriptor, err error) {
	if len(m.Layers) >= maxBlobs {
		return nil, ErrTooLarge
	}
	left := int64(MaxBytes)
	for _, blob := range append([]v1.Descriptor{m.Config}, m.Layers...) {
		switch {
		case blob.Digest.Algorithm != "sha256" || blob.Size < 0:
			return nil, fmt.Errorf("%w: its manifest needs a sha256 digest and a size for each blob", ErrInvalid)
		case slices.ContainsFunc(blobs, func(d v1.Descriptor) bool { return d.Digest == blob.Digest }):
		case blob.Size > left:
			return nil, ErrTooLarge
		default:
			blobs, left = append(blobs, blob), left-blob.Size
		}
	}
	return blobs, nil
}

// WriteBlob appends a blob to an archive.
func WriteBlob(w *tar.Writer, blob v1.Descriptor, content io.Reader) error {
	if err := w.WriteHeader(&tar.Header{Name: blob.Digest.String(), Size: blob.Size, Mode: 0o644, Typeflag: tar.TypeReg}); err != nil {
		return err
	}
	_, err := io.Copy(w, content)
	return err
}

// Copy copies the upload archive of the image with the given digest, and verifies
// it on the way. The copy has nothing but the blobs. After an error it is incomplete.
func Copy(w io.Writer, r io.Reader, digest string) error {
	archive := tar.NewWriter(w)
	err := Read(r, digest, func(blob v1.Descriptor, content io.Reader) error { return WriteBlob(archive, blob, content) })
	if err != nil {
		return err
	}
	return archive.Close()
}

// Read passes each blob to consume, the manifest first, and verifies it afterwards.
func Read(r io.Reader, digest string, consume func(v1.Descriptor, io.Reader) error) error {
	root, err := v1.NewHash(digest)
	if err != nil {
		return err
	}
	archive := tar.NewReader(r)
	readBlob := func(blob v1.Descriptor, consume func(v1.Descriptor, io.Reader) error) error {
		h, err := archive.Next()
		if err != nil {
			return fmt.Errorf("%w: blob %s: %w", ErrInvalid, blob.Digest, err)
		}
		if blob.Digest == root && h.Size <= MaxManifest {
			blob.Size = h.Size
		}
		if h.Name != blob.Digest.String() || h.Size != blob.Size || h.Typeflag != tar.TypeReg || IsSparse(h) {
			return fmt.Errorf("%w: blob %s is missing or has the wrong size", ErrInvalid, blob.Digest)
		}
		sum := sha256.New()
		err = consume(blob, io.TeeReader(archive, sum))
		if err == nil && hex.EncodeToString(sum.Sum(nil)) != blob.Digest.Hex {
			err = ErrWrongDigest
		}
		if errors.Is(err, ErrWrongDigest) || errors.Is(err, io.ErrUnexpectedEOF) {
			return fmt.Errorf("%w: blob %s: %w", ErrInvalid, blob.Digest, err)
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
		return fmt.Errorf("%w: manifest: %w", ErrInvalid, err)
	}
	blobs, err := ListBlobs(manifest)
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

// IsSparse detects entries whose few bytes could expand to fill the disk.
func IsSparse(h *tar.Header) bool {
	for record := range h.PAXRecords {
		if strings.HasPrefix(record, "GNU.sparse.") {
			return true
		}
	}
	return h.Typeflag == tar.TypeGNUSparse
}
