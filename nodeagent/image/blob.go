package image

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/writ-dev/writ/internal/atomicfile"
	"github.com/writ-dev/writ/internal/imagearchive"
)

// errDamaged tells that stored bytes are not those that were stored.
var errDamaged = errors.New("does not match its digest: the image store is corrupt; pull, build or load the image again")

// document reads a small blob whole and checks its digest.
func (s *Store) document(h v1.Hash) ([]byte, error) {
	file, err := os.Open(filepath.Join(s.dir, "blobs", h.Algorithm, h.Hex))
	if err != nil {
		return nil, err
	}
	defer file.Close()
	data, err := io.ReadAll(io.LimitReader(file, imagearchive.MaxManifest+1))
	if err != nil {
		return nil, err
	}
	if len(data) > imagearchive.MaxManifest {
		return nil, fmt.Errorf("is larger than %d MiB", imagearchive.MaxManifest>>20)
	}
	if sum := sha256.Sum256(data); hex.EncodeToString(sum[:]) != h.Hex {
		return nil, errDamaged
	}
	return data, nil
}

func (s *Store) manifest(h v1.Hash) (*v1.Manifest, error) {
	data, err := s.document(h)
	if err != nil {
		return nil, fmt.Errorf("image %s: manifest: %w", h, err)
	}
	m, err := v1.ParseManifest(bytes.NewReader(data))
	if err != nil {
		return nil, fmt.Errorf("image %s: manifest: %w", h, err)
	}
	return m, nil
}

func (s *Store) config(image v1.Hash, m *v1.Manifest) (*v1.ConfigFile, error) {
	data, err := s.document(m.Config.Digest)
	if err != nil {
		return nil, fmt.Errorf("image %s: config %s: %w", image, m.Config.Digest, err)
	}
	return parseConfig(data, image, m)
}

func parseConfig(data []byte, image v1.Hash, m *v1.Manifest) (*v1.ConfigFile, error) {
	c, err := v1.ParseConfigFile(bytes.NewReader(data))
	if err != nil {
		return nil, fmt.Errorf("image %s: config %s: %w", image, m.Config.Digest, err)
	}
	if len(c.RootFS.DiffIDs) != len(m.Layers) {
		return nil, fmt.Errorf("image %s: config names %d layers, manifest %d", image, len(c.RootFS.DiffIDs), len(m.Layers))
	}
	return c, nil
}

// put stores an image's blobs and gives it a name. An older image of that
// name loses it.
func (s *Store) put(img v1.Image, ref Reference, indexes ...string) (Result, error) {
	entry, err := describeImage(img)
	if err != nil {
		return Result{}, err
	}
	if err := s.addImage(entry, ref.Tagged(), origin{indexes: indexes}, func() error { return s.putBlobs(img) }); err != nil {
		return Result{}, fmt.Errorf("store image %s: %w", ref.Tagged(), err)
	}
	return Result{Ref: ref.Name + "@" + entry.Digest.String(), Digest: entry.Digest.String()}, nil
}

func describeImage(img v1.Image) (d v1.Descriptor, err error) {
	if d.Digest, err = img.Digest(); err != nil {
		return d, err
	}
	if d.Size, err = img.Size(); err != nil {
		return d, err
	}
	d.MediaType, err = img.MediaType()
	return d, err
}

// addImage adds an image entirely or not at all. addBlobs runs under the lock,
// so that a concurrent Remove cannot take the new blobs for garbage.
func (s *Store) addImage(entry v1.Descriptor, name string, from origin, addBlobs func() error) error {
	return s.withIndex(func(index *v1.IndexManifest) error {
		changed := index.DeepCopy()
		addEntry(changed, entry, name, from)
		err := addBlobs()
		if err == nil {
			err = s.writeIndex(changed)
		}
		if err != nil {
			return errors.Join(err, s.collect(index))
		}
		return nil
	})
}

// name gives a stored image one more name. It reports false, and changes
// nothing, when the store does not hold the image whole.
func (s *Store) name(digest v1.Hash, ref Reference) (found bool, err error) {
	manifest, err := s.manifest(digest)
	if err != nil {
		return false, nil
	}
	for _, blob := range append(manifest.Layers, manifest.Config) {
		info, err := os.Stat(filepath.Join(s.dir, "blobs", blob.Digest.Algorithm, blob.Digest.Hex))
		if err != nil || info.Size() != blob.Size {
			return false, nil
		}
	}
	err = s.changeIndex(func(index *v1.IndexManifest) error {
		for _, d := range index.Manifests {
			if d.Digest == digest {
				found = true
				addEntry(index, d, ref.Tagged(), origin{})
				return nil
			}
		}
		return nil
	})
	return found, err
}

func (s *Store) putBlobs(img v1.Image) error {
	layers, err := img.Layers()
	if err != nil {
		return err
	}
	for _, layer := range layers {
		digest, err := layer.Digest()
		if err != nil {
			return err
		}
		content, err := layer.Compressed()
		if err != nil {
			return err
		}
		err = s.putBlob(digest, content)
		if err := errors.Join(err, content.Close()); err != nil {
			return fmt.Errorf("layer %s: %w", digest, err)
		}
	}
	config, err := img.RawConfigFile()
	if err != nil {
		return err
	}
	name, err := img.ConfigName()
	if err != nil {
		return err
	}
	if err := s.putBlob(name, bytes.NewReader(config)); err != nil {
		return fmt.Errorf("config %s: %w", name, err)
	}
	manifest, err := img.RawManifest()
	if err != nil {
		return err
	}
	digest, err := img.Digest()
	if err != nil {
		return err
	}
	return s.putBlob(digest, bytes.NewReader(manifest))
}

// putBlob stores content under its digest, in one step. What is there already
// is kept only if it is sound, so that storing again repairs a damaged store.
func (s *Store) putBlob(h v1.Hash, content io.Reader) error {
	if hasDigest(s.blobPath(h.Hex), h) {
		return nil
	}
	return writeBlob(s.blobPath(h.Hex), h, content)
}

func (s *Store) blobPath(hex string) string { return filepath.Join(s.dir, "blobs", "sha256", hex) }

func hasDigest(path string, h v1.Hash) bool {
	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer file.Close()
	have, _, err := v1.SHA256(file)
	return err == nil && have == h
}

// writeBlob stores content at path if it has the digest h.
func writeBlob(path string, h v1.Hash, content io.Reader) error {
	var readErr error
	err := atomicfile.Write(path, storeFile, func(f *os.File) error {
		sum := sha256.New()
		_, err := io.Copy(io.MultiWriter(f, sum), content)
		if err == nil && hex.EncodeToString(sum.Sum(nil)) != h.Hex {
			err = imagearchive.ErrWrongDigest
		}
		if !errors.As(err, new(*fs.PathError)) {
			readErr = err // a fault of the content, which the path would not explain
		}
		return err
	})
	return cmp.Or(readErr, err)
}

// stale tells whether a temporary file can no longer be in use: no build or
// unpacking takes a day.
func stale(t time.Time) bool { return time.Since(t) > 24*time.Hour }
