package image

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"os"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

// A base is a tree of an image's first layers. Images that start with the same layers get its
// files as hard links. It is named and leased like an image, by a key in place of the digest, so
// earlier releases remove it safely as the tree of an image that they do not have.
const baseSuffix = "-base"

// minBaseBytes is the stored size of the layers from which a base costs less than unpacking them.
const minBaseBytes = 1 << 20

// errCannotShare says that an image must be unpacked without a base.
var errCannotShare = errors.New("cannot share files with other images")

// storedLayer is a layer of an image in the store.
type storedLayer struct {
	blob   v1.Descriptor
	diffID v1.Hash
	// baseKey identifies this layer together with the layers below it.
	baseKey string
}

// listLayers returns an image's layers from the bottom. A key covers the digests of the blobs,
// which the store has verified, so a config that merely names a layer does not obtain its files.
func listLayers(manifest *v1.Manifest, config *v1.ConfigFile) []storedLayer {
	var layers []storedLayer
	sum := sha256.New()
	for i, blob := range manifest.Layers {
		diffID := config.RootFS.DiffIDs[i]
		fmt.Fprintln(sum, blob.Digest, diffID)
		layers = append(layers, storedLayer{blob: blob, diffID: diffID, baseKey: hex.EncodeToString(sum.Sum(nil))})
	}
	return layers
}

func (s *Store) basePath(key string) string { return s.unsyncedTreePath(key) + baseSuffix }

// unpackOnBase fills the empty dir from the highest base that exists, and unpacks the remaining
// layers. It keeps a base above large layers, and below the last layer, which most edits change.
func (s *Store) unpackOnBase(ctx context.Context, img v1.Image, layers []storedLayer, dir string) error {
	linked, err := s.linkHighestBase(ctx, layers, dir)
	if err != nil {
		return err
	}

	isShared := linked > 0
	var bytesAboveBase int64
	for i := linked; i < len(layers); i++ {
		if err := unpackLayer(ctx, img, layers[i], dir, isShared); err != nil {
			return err
		}

		bytesAboveBase += layers[i].blob.Size
		remaining := len(layers) - i - 1
		if remaining == 1 || (remaining > 1 && bytesAboveBase >= minBaseBytes) {
			if err := s.keepBase(ctx, layers[i].baseKey, dir); err != nil {
				return err
			}
			isShared = true
			bytesAboveBase = 0
		}
	}
	return nil
}

// linkHighestBase returns the number of layers whose files it has put into dir.
func (s *Store) linkHighestBase(ctx context.Context, layers []storedLayer, dir string) (int, error) {
	for count := len(layers); count > 0; count-- {
		key := layers[count-1].baseKey
		if _, err := os.Stat(s.basePath(key)); err != nil {
			continue
		}

		// If the base is collected before the lease is granted, linking fails.
		release, err := s.leaseImage(ctx, key)
		if err != nil {
			return 0, err
		}
		defer release()
		return count, linkTree(ctx, s.basePath(key), dir)
	}
	return 0, nil
}

func (s *Store) keepBase(ctx context.Context, key, dir string) error {
	return s.buildTree(ctx, s.basePath(key), func(base string) error { return linkTree(ctx, dir, base) })
}

// listNeededBases returns the keys of the bases that the images of an index could use.
func (s *Store) listNeededBases(index *v1.IndexManifest) map[string]bool {
	needed := map[string]bool{}
	for _, entry := range index.Manifests {
		if originOf(entry).pulled {
			continue
		}

		// A damaged image cannot be unpacked, so it needs no base.
		manifest, err := s.manifest(entry.Digest)
		if err != nil {
			continue
		}
		config, err := s.config(entry.Digest, manifest)
		if err != nil {
			continue
		}

		for _, layer := range listLayers(manifest, config) {
			needed[layer.baseKey] = true
		}
	}
	return needed
}
