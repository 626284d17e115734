package image

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/google/go-containerregistry/pkg/authn"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/remote"

	"github.com/writ-dev/writ/internal/atomicfile"
	"github.com/writ-dev/writ/internal/imagearchive"
)

// PullOptions configure Pull.
type PullOptions struct {
	// Secrets are tried in order, before Docker's or Podman's login.
	Secrets []PullSecret
	// Progress, if set, receives the compressed bytes done and in total: at the
	// start, about once a second and at the end. Calls do not overlap.
	Progress func(done, total int64)
}

var errStalled = errors.New("timed out waiting for data")

// pull is the state of one call of Pull.
type pull struct {
	store   *Store
	options PullOptions
	at      location
	// repository is the name of the image in the store, without tag or digest.
	repository string
	client     *remote.Puller
	// watchdog cancels the pull unless it is reset.
	watchdog *time.Timer
	// staging holds the blobs until all have been verified.
	staging string

	// mu guards received, the bytes present of each layer.
	mu       sync.Mutex
	received map[v1.Hash]int64
}

// Pull fetches an image for this machine from its registry, or from the mirror
// that MirrorsEnv names. It always asks the registry, and downloads only
// what has changed. Concurrent pulls of one image download it once. A failed pull
// adds nothing to the store.
func (s *Store) Pull(ctx context.Context, ref string, o PullOptions) (Result, error) {
	r, err := ParseReference(ref)
	if err != nil {
		return Result{}, err
	}
	if r.Name == "" {
		return Result{}, fmt.Errorf("pull image %s: a digest names no repository; write NAME@DIGEST", ref)
	}
	at, err := locateImage(ref)
	if err != nil {
		return Result{}, fmt.Errorf("pull image %s: %w", ref, err)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	p := &pull{store: s, options: o, at: at, repository: r.Name, received: map[v1.Hash]int64{},
		watchdog: time.AfterFunc(s.stallTimeout, func() { cancel(errStalled) })}
	defer p.watchdog.Stop()
	name := r.Tagged()
	if r.Digest != "" {
		name = r.Name + "@" + r.Digest // The tag was not verified, so it does not move.
	}
	digest, err := p.run(ctx, name)
	if err != nil {
		if ctx.Err() != nil {
			err = context.Cause(ctx)
		}
		return Result{}, fmt.Errorf("pull image %s: %w", ref, s.explainDiskFull(at.explainError(err)))
	}
	return Result{Ref: r.Name + "@" + digest.String(), Digest: digest.String()}, nil
}

func (p *pull) run(ctx context.Context, name string) (v1.Hash, error) {
	found, err := p.resolveImage(ctx)
	if err != nil {
		return v1.Hash{}, err
	}
	entry, err := describeImage(found.image)
	if err != nil {
		return v1.Hash{}, err
	}
	p.watchdog.Stop() // Waiting for another pull is not a stall.
	unlock, err := p.store.lockTask(ctx, "pull-"+entry.Digest.Hex)
	if err != nil {
		return v1.Hash{}, err
	}
	defer unlock()
	p.watchdog.Reset(p.store.stallTimeout)
	if p.staging, err = p.store.makeTaskDir("pull-" + entry.Digest.Hex); err != nil {
		return v1.Hash{}, err
	}
	defer os.RemoveAll(p.staging)
	if err := p.stageImage(ctx, found.image, entry.Digest); err != nil {
		return v1.Hash{}, err
	}
	release, err := p.store.leaseImage(ctx, entry.Digest.Hex)
	if err != nil {
		return v1.Hash{}, err
	}
	defer release()
	return entry.Digest, p.store.commitStaged(p.staging, entry, name, origin{pulled: true, indexes: found.indexes})
}

// resolveWith finds the image with one credential, and sets p.client to use that.
func (p *pull) resolveWith(ctx context.Context, auth authn.Authenticator) (_ *resolved, err error) {
	p.client, err = remote.NewPuller(p.store.remoteOptions(auth)...)
	if err != nil {
		return nil, err
	}
	if stored, err := p.findUnchanged(ctx); stored != nil || err != nil {
		return stored, err
	}

	d, err := p.client.Get(ctx, p.at.actual)
	if err != nil {
		return nil, err
	}
	if !d.MediaType.IsIndex() {
		img, err := d.Image()
		return &resolved{image: img}, err
	}

	index, err := d.ImageIndex()
	if err != nil {
		return nil, err
	}
	img, indexes, err := selectImage(index, nil)
	return &resolved{image: img, indexes: indexes}, err
}

// resolveImage tries each credential until the registry accepts one.
func (p *pull) resolveImage(ctx context.Context) (*resolved, error) {
	auths, err := secretCredentials(p.options.Secrets, p.at)
	if err != nil {
		return nil, err
	}
	var secretErr error
	for _, auth := range auths {
		// Some registries answer 404 for a repository that the user may not see.
		found, err := p.resolveWith(ctx, auth)
		if !slices.Contains([]int{http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound}, httpStatus(err)) {
			return found, err
		}
		if httpStatus(secretErr) != http.StatusNotFound {
			secretErr = err
		}
	}
	var found *resolved
	auth, err := findLogin(ctx, p.at)
	if err == nil {
		found, err = p.resolveWith(ctx, auth)
	}
	if err != nil && secretErr != nil {
		return nil, secretErr
	}
	return found, err
}

// stageImage puts all blobs of an image into the staging directory.
func (p *pull) stageImage(ctx context.Context, img v1.Image, digest v1.Hash) error {
	raw, err := img.RawManifest()
	if err != nil {
		return err
	}
	manifest, err := img.Manifest()
	if err != nil {
		return fmt.Errorf("parse manifest: %w", err)
	}
	if !manifest.Config.MediaType.IsConfig() {
		return fmt.Errorf("it is an artifact of type %q, not a container image; check the name", manifest.Config.MediaType)
	}
	if len(raw) > imagearchive.MaxManifest || manifest.Config.Size > imagearchive.MaxManifest {
		return fmt.Errorf("its manifest or config is larger than %d MiB", imagearchive.MaxManifest>>20)
	}
	if err := p.stageBlob(ctx, manifest.Config, func(int64) {}); err != nil {
		return fmt.Errorf("config %s: %w", manifest.Config.Digest, err)
	}
	data, err := os.ReadFile(filepath.Join(p.staging, manifest.Config.Digest.Hex))
	if err != nil {
		return err
	}
	config, err := parseConfig(data, digest, manifest)
	if err != nil {
		return err
	}
	if err := checkPlatform(config); err != nil {
		return err
	}
	if err := p.stageLayers(ctx, manifest.Layers); err != nil {
		return err
	}
	return writeBlob(filepath.Join(p.staging, digest.Hex), digest, bytes.NewReader(raw))
}

// commitStaged moves the staged blobs into the store and names the image.
func (s *Store) commitStaged(staging string, entry v1.Descriptor, name string, from origin) error {
	blobs, err := os.ReadDir(staging)
	if err != nil {
		return err
	}
	return s.addImage(entry, name, from, func() error {
		for _, blob := range blobs {
			if err := os.Rename(filepath.Join(staging, blob.Name()), s.blobPath(blob.Name())); err != nil {
				return err
			}
		}
		// The blobs must have their names on disk before the index refers to them.
		return atomicfile.SyncDir(s.blobPath(""))
	})
}
