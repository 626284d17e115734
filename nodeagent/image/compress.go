package image

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/partial"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"github.com/klauspost/compress/gzip"

	"github.com/writ-dev/writ/internal/atomicfile"
	"github.com/writ-dev/writ/internal/imagearchive"
)

// compressionRecord starts the name of a file below builds/ that holds the digest of a
// layer's compressed form. Change it, and the key of Go builds, if gzip's output changes.
const compressionRecord = "gzip-2-"

// putCompressed stores a built image with all its layers compressed. An image that has no
// plain layer keeps its digest.
func (s *Store) putCompressed(ctx context.Context, img v1.Image, ref Reference) (Result, error) {
	dir, err := os.MkdirTemp(filepath.Join(s.dir, "tmp"), "compress-")
	if err != nil {
		return Result{}, err
	}
	defer os.RemoveAll(dir)

	compressed, err := s.compressImage(ctx, img, dir)
	if err != nil {
		return Result{}, err
	}
	return s.put(compressed, ref)
}

// compressImage replaces the plain layers of an image with files that it creates in dir.
func (s *Store) compressImage(ctx context.Context, img v1.Image, dir string) (v1.Image, error) {
	manifest, err := img.Manifest()
	if err != nil {
		return nil, err
	}
	config, err := img.ConfigFile()
	if err != nil {
		return nil, err
	}
	if len(config.RootFS.DiffIDs) != len(manifest.Layers) {
		return nil, fmt.Errorf("the image's config names %d layers, but its manifest has %d", len(config.RootFS.DiffIDs), len(manifest.Layers))
	}

	mediaType := types.OCILayer
	if manifest.MediaType == types.DockerManifestSchema2 {
		mediaType = types.DockerLayer
	}

	result := compressedImage{source: img, manifest: manifest.DeepCopy(), layers: map[v1.Hash]gzipLayer{}}
	for i, plain := range manifest.Layers {
		if plain.Digest != config.RootFS.DiffIDs[i] { // a diff ID is the digest of the plain tar file
			continue
		}

		layer, err := s.compressLayer(ctx, img, plain.Digest, filepath.Join(dir, fmt.Sprint(i)))
		if err != nil {
			return nil, fmt.Errorf("compress layer %s: %w", plain.Digest, err)
		}
		layer.mediaType = mediaType
		result.layers[layer.digest] = layer
		result.manifest.Layers[i] = v1.Descriptor{MediaType: mediaType, Digest: layer.digest, Size: layer.size, Annotations: plain.Annotations}
	}

	if len(result.layers) == 0 {
		return img, nil
	}
	return partial.CompressedToImage(result)
}

// compressLayer creates the compressed form of a layer at path. It reuses a stored blob if
// it can, because most layers of a build are the same as in the previous build.
func (s *Store) compressLayer(ctx context.Context, img v1.Image, plain v1.Hash, path string) (gzipLayer, error) {
	record := filepath.Join(s.dir, "builds", compressionRecord+plain.Hex)
	if s.linkRecordedBlob(record, path) {
		return describeGzipLayer(path)
	}

	if err := writeGzipLayer(ctx, img, plain, path); err != nil {
		return gzipLayer{}, err
	}
	layer, err := describeGzipLayer(path)
	if err != nil {
		return gzipLayer{}, err
	}
	return layer, atomicfile.WriteFile(record, []byte(layer.digest.String()), storeFile)
}

// linkRecordedBlob links the blob that a record names to path, where a concurrent prune
// cannot remove it. It reports false if the blob is missing or damaged.
func (s *Store) linkRecordedBlob(record, path string) bool {
	text, err := os.ReadFile(record)
	if err != nil {
		return false
	}
	digest, err := v1.NewHash(string(text))
	if err != nil {
		return false
	}

	blob := s.blobPath(digest.Hex)
	return hasDigest(blob, digest) && os.Link(blob, path) == nil
}

// writeGzipLayer compresses a layer into a file, and checks it against its digest.
func writeGzipLayer(ctx context.Context, img v1.Image, plain v1.Hash, path string) error {
	layer, err := img.LayerByDigest(plain)
	if err != nil {
		return err
	}
	content, err := layer.Compressed() // the blob as it is
	if err != nil {
		return err
	}
	defer content.Close()

	file, err := os.Create(path)
	if err != nil {
		return err
	}
	sum := sha256.New()
	compressor := gzip.NewWriter(file)
	_, err = io.Copy(contextWriter{ctx: ctx, w: compressor}, io.TeeReader(content, sum))
	if err := errors.Join(err, compressor.Close(), file.Close()); err != nil {
		return err
	}

	if hex.EncodeToString(sum.Sum(nil)) != plain.Hex {
		return imagearchive.ErrWrongDigest
	}
	return nil
}

// gzipLayer is a compressed layer in a file.
type gzipLayer struct {
	path      string
	digest    v1.Hash
	size      int64
	mediaType types.MediaType
}

func describeGzipLayer(path string) (gzipLayer, error) {
	file, err := os.Open(path)
	if err != nil {
		return gzipLayer{}, err
	}
	defer file.Close()

	digest, size, err := v1.SHA256(file)
	return gzipLayer{path: path, digest: digest, size: size}, err
}

func (l gzipLayer) Digest() (v1.Hash, error) { return l.digest, nil }

func (l gzipLayer) Size() (int64, error) { return l.size, nil }

func (l gzipLayer) MediaType() (types.MediaType, error) { return l.mediaType, nil }

func (l gzipLayer) Compressed() (io.ReadCloser, error) { return os.Open(l.path) }

// compressedImage is an image with some layers replaced. Unlike an image of package mutate,
// it keeps the exact bytes of the config, and therefore the builder's image ID.
type compressedImage struct {
	source   v1.Image
	manifest *v1.Manifest
	layers   map[v1.Hash]gzipLayer
}

func (c compressedImage) MediaType() (types.MediaType, error) { return c.source.MediaType() }

func (c compressedImage) RawConfigFile() ([]byte, error) { return c.source.RawConfigFile() }

func (c compressedImage) RawManifest() ([]byte, error) { return json.Marshal(c.manifest) }

func (c compressedImage) LayerByDigest(digest v1.Hash) (partial.CompressedLayer, error) {
	if layer, found := c.layers[digest]; found {
		return layer, nil
	}
	return c.source.LayerByDigest(digest)
}
