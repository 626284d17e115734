// Package image keeps container images in a local directory, builds them from
// Go packages, pulls and pushes them, and unpacks them for a runtime.
//
// The store is an OCI image layout (index.json, blobs/) with directories
// of its own beside it: rootfs/ holds unpacked images, locks/ shows which are
// in use, and builds/ remembers
// which inputs gave which image. Several processes may use one store at the
// same time: the index changes under a file lock and by rename, blobs and
// unpacked images appear by rename only.
//
// Invariants: a blob is named by its digest and content is checked against it
// whenever it is read; a directory below rootfs/ is complete; building the
// same sources for the same platform gives the same digest wherever they lie.
//
// Only Pull, IsPushed and the pushes contact a registry. The package never runs a container.
//
//	store, err := image.Open(dir)
//	built, err := store.Build(ctx, image.BuildOptions{Dir: "./web", Ref: "guestbook/web"})
//	root, err := store.Unpack(ctx, built.Ref)
package image

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/writ-dev/writ/internal/atomicfile"
)

// ErrNotFound is returned for a reference that the store does not hold.
var ErrNotFound = errors.New("no such image in the local store")

const (
	layoutVersion = "1.0.0"
	// refAnnotation names a manifest in index.json (OCI image layout spec).
	refAnnotation = "org.opencontainers.image.ref.name"
	// maxLayer bounds an unpacked layer in bytes, maxEntries its number of files.
	maxLayer, maxEntries = 16 << 30, 1 << 20
)

// storeFile keeps a store usable for its owner after root has written to it.
var storeFile = atomicfile.Options{Mode: 0o644, InheritOwner: true}

// Store is a local image store. Make one with Open; it needs no Close.
type Store struct {
	dir string
	// mu orders the writers of this process; the file lock orders processes.
	mu sync.Mutex
	// retryDelay is the first pause between attempts at a request; stallTimeout
	// ends a pull that receives nothing.
	retryDelay, stallTimeout time.Duration
}

// Result names an image: Ref is name@digest (or the digest alone where no name
// was given), Digest that of the manifest.
type Result struct {
	Ref    string `json:"ref"`
	Digest string `json:"digest"`
	// Warning is set for a loaded image that is built for another platform.
	Warning string `json:"warning,omitempty"`
}

// Listed is one entry of List. Ref is name:tag, empty for an image whose name
// a newer one took. Size is the sum of its blobs in bytes.
type Listed struct {
	Ref    string `json:"ref"`
	Digest string `json:"digest"`
	Size   int64  `json:"size"`
}

// Open opens the store in dir and creates it if it is missing.
func Open(dir string) (*Store, error) {
	abs, err := filepath.Abs(dir)
	if err != nil {
		return nil, fmt.Errorf("open image store %s: %w", dir, err)
	}
	s := &Store{dir: abs, retryDelay: defaultRetryDelay, stallTimeout: defaultStallTimeout}
	for _, sub := range []string{filepath.Join("blobs", "sha256"), "rootfs", "builds", "locks", "tmp"} {
		if err := atomicfile.MkdirAll(filepath.Join(abs, sub), atomicfile.Options{Mode: 0o755, InheritOwner: true}); err != nil {
			return nil, fmt.Errorf("open image store: %w", err)
		}
	}
	unlock, err := s.lock()
	if err != nil {
		return nil, err
	}
	defer unlock()
	if err := s.checkLayout(); err != nil {
		return nil, fmt.Errorf("open image store %s: %w", dir, err)
	}
	s.sweep()
	return s, nil
}

// checkLayout writes the two files of an empty layout or checks what is there.
func (s *Store) checkLayout() error {
	path := filepath.Join(s.dir, "oci-layout")
	var layout struct {
		Version string `json:"imageLayoutVersion"`
	}
	data, err := os.ReadFile(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		if err := atomicfile.WriteFile(path, []byte(`{"imageLayoutVersion":"`+layoutVersion+`"}`), storeFile); err != nil {
			return err
		}
	case err != nil:
		return err
	default:
		if err := json.Unmarshal(data, &layout); err != nil || layout.Version != layoutVersion {
			return fmt.Errorf("oci-layout is not of version %s: %q", layoutVersion, data)
		}
	}
	if _, err := s.readIndex(); errors.Is(err, fs.ErrNotExist) {
		return s.writeIndex(&v1.IndexManifest{SchemaVersion: 2, MediaType: types.OCIImageIndex, Manifests: []v1.Descriptor{}})
	} else if err != nil {
		return err
	}
	return nil
}

func (s *Store) readIndex() (*v1.IndexManifest, error) {
	file, err := os.Open(filepath.Join(s.dir, "index.json"))
	if err != nil {
		return nil, err
	}
	defer file.Close()
	index, err := v1.ParseIndexManifest(file)
	if err != nil {
		return nil, fmt.Errorf("index.json is corrupt: %w", err)
	}
	return index, nil
}

func (s *Store) writeIndex(index *v1.IndexManifest) error {
	data, err := json.Marshal(index)
	if err != nil {
		return err
	}
	return atomicfile.WriteFile(filepath.Join(s.dir, "index.json"), data, storeFile)
}

// withIndex reads index.json and calls use under the store's lock.
func (s *Store) withIndex(use func(*v1.IndexManifest) error) error {
	unlock, err := s.lock()
	if err != nil {
		return err
	}
	defer unlock()
	index, err := s.readIndex()
	if err != nil {
		return fmt.Errorf("read image store %s: %w", s.dir, err)
	}
	return use(index)
}

// changeIndex applies change to index.json under the store's lock.
func (s *Store) changeIndex(change func(*v1.IndexManifest) error) error {
	return s.withIndex(func(index *v1.IndexManifest) error {
		if err := change(index); err != nil {
			return err
		}
		if err := s.writeIndex(index); err != nil {
			return fmt.Errorf("write image store %s: %w", s.dir, err)
		}
		return nil
	})
}

// Resolve finds the image that ref means. A digest wins over a tag; without
// either the tag is "latest". The result names it by digest. ErrNotFound when
// the store does not hold it.
func (s *Store) Resolve(ref string) (Result, error) {
	r, d, err := s.findEntry(ref)
	if err != nil {
		return Result{}, err
	}
	result := Result{Ref: d.Digest.String(), Digest: d.Digest.String()}
	if r.Name != "" {
		result.Ref = r.Name + "@" + result.Digest
	}
	return result, nil
}

func (s *Store) findEntry(ref string) (Reference, v1.Descriptor, error) {
	r, err := ParseReference(ref)
	if err != nil {
		return r, v1.Descriptor{}, err
	}
	index, err := s.readIndex()
	if err != nil {
		return r, v1.Descriptor{}, fmt.Errorf("read image store %s: %w", s.dir, err)
	}
	i := slices.IndexFunc(index.Manifests, r.matches)
	if i < 0 {
		return r, v1.Descriptor{}, fmt.Errorf("%s: %w", ref, ErrNotFound)
	}
	return r, index.Manifests[i], nil
}

// List returns every image, ordered by name.
func (s *Store) List() ([]Listed, error) {
	index, err := s.readIndex()
	if err != nil {
		return nil, fmt.Errorf("read image store %s: %w", s.dir, err)
	}
	var list []Listed
	for _, d := range index.Manifests {
		size := d.Size
		manifest, err := s.manifest(d.Digest)
		if err != nil {
			return nil, err
		}
		for _, blob := range append(slices.Clone(manifest.Layers), manifest.Config) {
			size += blob.Size
		}
		list = append(list, Listed{Ref: d.Annotations[refAnnotation], Digest: d.Digest.String(), Size: size})
	}
	slices.SortFunc(list, func(a, b Listed) int { return strings.Compare(a.Ref, b.Ref) })
	return list, nil
}

// sweep removes what crashed processes left. The lock is held.
func (s *Store) sweep() {
	atomicfile.RemoveLeftovers(s.dir)
	entries, err := os.ReadDir(filepath.Join(s.dir, "tmp"))
	if err != nil {
		return
	}
	for _, e := range entries {
		if info, err := e.Info(); err == nil && stale(info.ModTime()) {
			_ = os.RemoveAll(filepath.Join(s.dir, "tmp", e.Name()))
		}
	}
}
