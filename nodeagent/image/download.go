package image

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"golang.org/x/sync/errgroup"

	"github.com/writ-dev/writ/internal/imagearchive"
)

const parallelDownloads = 3

// Failures of a download that another attempt may cure.
var (
	errTruncated = errors.New("download is truncated")
)

// stageLayers downloads layers in parallel and reports progress.
func (p *pull) stageLayers(ctx context.Context, layers []v1.Descriptor) error {
	var total int64
	unique := map[v1.Hash]v1.Descriptor{}
	for _, layer := range layers {
		total += layer.Size - unique[layer.Digest].Size
		unique[layer.Digest] = layer
	}
	p.reportProgress(total)
	result := make(chan error)
	go func() {
		group, ctx := errgroup.WithContext(ctx)
		group.SetLimit(parallelDownloads)
		for digest, layer := range unique {
			group.Go(func() error {
				if err := p.stageBlob(ctx, layer, func(n int64) { p.recordProgress(digest, n) }); err != nil {
					return fmt.Errorf("layer %s: %w", digest, err)
				}
				return nil
			})
		}
		result <- group.Wait()
	}()
	for tick := time.Tick(time.Second); ; {
		select {
		case <-tick:
			p.reportProgress(total)
		case err := <-result:
			if err == nil {
				p.reportProgress(total)
			}
			return err
		}
	}
}

func (p *pull) recordProgress(layer v1.Hash, n int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.received[layer] = n
	p.watchdog.Reset(p.store.stallTimeout)
}

func (p *pull) reportProgress(total int64) {
	if p.options.Progress == nil {
		return
	}
	var done int64
	p.mu.Lock()
	for _, n := range p.received {
		done += n
	}
	p.mu.Unlock()
	p.options.Progress(done, total)
}

// stageBlob reuses a blob of the store or downloads it.
func (p *pull) stageBlob(ctx context.Context, blob v1.Descriptor, progress func(int64)) error {
	if blob.Digest.Algorithm != "sha256" || blob.Size < 0 || blob.Size > maxLayer {
		return fmt.Errorf("only sha256 blobs of at most %d GiB are supported", maxLayer>>30)
	}
	// The link keeps the blob alive through a concurrent Remove or Prune.
	path := filepath.Join(p.staging, blob.Digest.Hex)
	if p.store.isSharedBlob(blob.Digest) && os.Link(p.store.blobPath(blob.Digest.Hex), path) == nil && hasDigest(path, blob.Digest) {
		progress(blob.Size)
		return nil
	}
	for attempt := 1; ; attempt++ {
		// A broken download is resumed by the reader. One with wrong content starts over.
		err := p.downloadBlob(ctx, blob, path, progress)
		if !errors.Is(err, errTruncated) && !errors.Is(err, imagearchive.ErrWrongDigest) {
			return err
		}
		if attempt == maxAttempts || errors.Is(err, errTruncated) {
			return fmt.Errorf("%w; check the connection and any proxy or mirror, or push the image to the registry again", err)
		}
		if err := p.awaitRetry(ctx, attempt); err != nil {
			return err
		}
	}
}

func (p *pull) downloadBlob(ctx context.Context, blob v1.Descriptor, path string, progress func(int64)) error {
	content := p.newBlobReader(ctx, blob, progress)
	defer content.close()
	return writeBlob(path, blob.Digest, content)
}
