package image

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/layout"

	"github.com/writ-dev/writ/internal/atomicfile"
)

// Rootfs is an image ready to run.
type Rootfs struct {
	// Digest is that of the manifest, ConfigDigest that of the config (what
	// Kubernetes calls the image ID).
	Digest, ConfigDigest string
	// Layers are directories to use read-only as overlay lower layers. There
	// is one, to which all layers of the image have been applied: overlayfs
	// limits their number, and cannot express links between layers.
	Layers []string
	Config Config
	// Pulled is false for an image that was built or loaded.
	Pulled bool
	// Uploaded is as in Store.IsUploaded.
	Uploaded bool
}

// Config is how the image wants to be run.
type Config struct {
	Entrypoint, Cmd, Env []string
	WorkingDir, User     string
	// StopSignal is a signal's name or number, or empty.
	StopSignal string
	// Volumes are the paths of its VOLUME instructions, sorted. They are not validated.
	Volumes []string
}

// treePrefix versions the directories in rootfs/. Change it whenever the same
// image would be unpacked differently.
const treePrefix = "v2-"

// syncedSuffix marks a tree that was synced before it got its name. Earlier releases
// did not sync, so a power cut may have emptied files in a tree without it. They
// still recognize these names when they adopt a container or remove an image.
const syncedSuffix = "-synced"

// unsyncedTreePath is where earlier releases unpacked an image.
func (s *Store) unsyncedTreePath(hex string) string {
	return filepath.Join(s.dir, "rootfs", treePrefix+hex+"-"+idMappingKey())
}

// removeUnsyncedTree frees the space of an earlier release's tree, unless a container
// uses the image. A tree that stays is removed by a later call, or with its image.
func (s *Store) removeUnsyncedTree(hex string) {
	dir := s.unsyncedTreePath(hex)
	if _, err := os.Lstat(dir); err != nil {
		return
	}
	unlock, err := tryLock(s.leasePath(hex), exclusive)
	if err != nil {
		return
	}
	err = moveToTrash(dir)
	unlock()
	if err == nil {
		_ = s.emptyTrash()
	}
}

// Unpack is Acquire without protection from a later Remove or Prune.
func (s *Store) Unpack(ctx context.Context, ref string) (Rootfs, error) {
	root, release, err := s.Acquire(ctx, ref)
	if err == nil {
		release()
	}
	return root, err
}

// Acquire returns an image's files, unpacking them on first use. No process
// deletes them until release is called or this process ends.
func (s *Store) Acquire(ctx context.Context, ref string) (root Rootfs, release func(), err error) {
	entry, release, err := s.leaseEntry(ctx, ref)
	if err != nil {
		return Rootfs{}, nil, s.explainDiskFull(err)
	}
	if root, err = s.unpackEntry(ctx, entry); err != nil {
		release()
		return Rootfs{}, nil, fmt.Errorf("unpack image %s: %w", ref, s.explainDiskFull(err))
	}
	return root, release, nil
}

// leaseEntry finds an image and protects it from garbage collection.
func (s *Store) leaseEntry(ctx context.Context, ref string) (entry v1.Descriptor, release func(), err error) {
	if _, entry, err = s.findEntry(ref); err != nil {
		return entry, nil, err
	}
	s.removeUnsyncedTree(entry.Digest.Hex)
	if release, err = s.leaseImage(ctx, entry.Digest.Hex); err != nil {
		return entry, nil, err
	}
	// It may have been collected before the lease was granted.
	if _, _, err := s.findEntry(entry.Digest.String()); err != nil {
		release()
		return entry, nil, err
	}
	return entry, release, nil
}

func (s *Store) unpackEntry(ctx context.Context, entry v1.Descriptor) (Rootfs, error) {
	manifest, err := s.manifest(entry.Digest)
	if err != nil {
		return Rootfs{}, err
	}
	config, err := s.config(entry.Digest, manifest)
	if err != nil {
		return Rootfs{}, err
	}
	dir := s.unsyncedTreePath(entry.Digest.Hex) + syncedSuffix
	if _, err := os.Stat(dir); err != nil {
		if err := s.unpackTree(ctx, entry, listLayers(manifest, config), dir); err != nil {
			return Rootfs{}, err
		}
	}
	c := config.Config
	return Rootfs{
		Digest: entry.Digest.String(), ConfigDigest: manifest.Config.Digest.String(), Layers: []string{dir}, Pulled: originOf(entry).pulled,
		Uploaded: originOf(entry).uploaded,
		Config: Config{
			Entrypoint: c.Entrypoint, Cmd: c.Cmd, Env: c.Env, WorkingDir: c.WorkingDir, User: c.User, StopSignal: c.StopSignal,
			Volumes: slices.Sorted(maps.Keys(c.Volumes)),
		},
	}, nil
}

// unpackTree creates dir with the files of an image. Pulled and uploaded images come from others,
// so they never share files.
func (s *Store) unpackTree(ctx context.Context, entry v1.Descriptor, layers []storedLayer, dir string) error {
	img, err := layout.Path(s.dir).Image(entry.Digest)
	if err != nil {
		return err
	}

	if !originOf(entry).pulled {
		err := s.buildTree(ctx, dir, func(tmp string) error { return s.unpackOnBase(ctx, img, layers, tmp) })
		if !errors.Is(err, errCannotShare) {
			return err
		}
	}

	return s.buildTree(ctx, dir, func(tmp string) error {
		for _, layer := range layers {
			if err := unpackLayer(ctx, img, layer, tmp, false); err != nil {
				return err
			}
		}
		return nil
	})
}

// idMappingKey identifies what determines the owners of unpacked files on disk.
var idMappingKey = sync.OnceValue(func() string {
	// The files are absent on systems without user namespaces.
	users, _ := os.ReadFile("/proc/self/uid_map")
	groups, _ := os.ReadFile("/proc/self/gid_map")
	sum := sha256.Sum256(fmt.Appendf(nil, "%d/%s/%s", os.Geteuid(), users, groups))
	return hex.EncodeToString(sum[:8])
})

// buildTree makes dir appear complete or not at all. Its mode stays 0700, so
// that other users of the host cannot run an image's set-user-ID programs.
func (s *Store) buildTree(ctx context.Context, dir string, fill func(tmp string) error) error {
	unlock, err := s.lockTask(ctx, filepath.Base(dir))
	if err != nil {
		return err
	}
	defer unlock()
	if _, err := os.Stat(dir); err == nil {
		return nil // Another caller was faster.
	}
	tmp, err := s.makeTaskDir(filepath.Base(dir))
	if err != nil {
		return err
	}
	defer os.RemoveAll(tmp)
	// A layer can backdate its root, which must not make tmp look stale.
	root := filepath.Join(tmp, "root")
	if err := os.Mkdir(root, 0o700); err != nil {
		return err
	}
	if err := fill(root); err != nil {
		return err
	}
	return atomicfile.RenameTree(root, dir)
}

// unpackLayer applies and verifies a layer. isShared is as in applyLayer.
func unpackLayer(ctx context.Context, img v1.Image, layer storedLayer, dir string, isShared bool) (err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("layer %s: %w", layer.blob.Digest, err)
		}
	}()

	blob, err := img.LayerByDigest(layer.blob.Digest)
	if err != nil {
		return err
	}
	content, err := blob.Uncompressed()
	if err != nil {
		return fmt.Errorf("read: %w", err)
	}
	defer content.Close()
	sum := sha256.New()
	stream := io.TeeReader(&source{ctx: ctx, r: content, left: maxLayer}, sum)
	if err := applyLayer(ctx, stream, dir, isShared); err != nil {
		return err
	}
	// What follows the archive's end belongs to the digest too.
	if _, err := io.Copy(io.Discard, stream); err != nil {
		return err
	}
	if layer.diffID.Algorithm != "sha256" || hex.EncodeToString(sum.Sum(nil)) != layer.diffID.Hex {
		return errDamaged
	}
	return nil
}

// source ends a stream when its context does or when it is too long.
type source struct {
	ctx  context.Context
	r    io.Reader
	left int64
}

func (s *source) Read(p []byte) (int, error) {
	if s.ctx.Err() != nil {
		return 0, context.Cause(s.ctx)
	}
	if s.left <= 0 {
		return 0, fmt.Errorf("is larger than %d GiB unpacked", int64(maxLayer)>>30)
	}
	n, err := s.r.Read(p[:min(int64(len(p)), s.left)])
	s.left -= int64(n)
	if err != nil && !errors.Is(err, io.EOF) {
		err = fmt.Errorf("read: %w", err)
	}
	return n, err
}
