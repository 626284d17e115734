package image

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/writ-dev/writ/internal/sleep"
)

// blobReader yields exactly the bytes of a blob's size, over as many requests as that
// takes. It gives up after maxAttempts in a row that bring nothing new.
type blobReader struct {
	// open requests the blob from an offset. The body begins at start, which is that or 0.
	open     func(offset int64) (body io.ReadCloser, start int64, err error)
	sleep    func(failures int) error
	progress func(int64)

	body io.ReadCloser
	// position is that of body in the blob, and read what Read has returned.
	position, read, size int64
	failures             int
}

func (p *pull) newBlobReader(ctx context.Context, blob v1.Descriptor, progress func(int64)) *blobReader {
	return &blobReader{
		open:     func(offset int64) (io.ReadCloser, int64, error) { return p.openBlob(ctx, blob, offset) },
		sleep:    func(failures int) error { return p.awaitRetry(ctx, failures) },
		progress: progress,
		size:     blob.Size,
	}
}

func (r *blobReader) Read(p []byte) (int, error) {
	for r.read < r.size {
		n, err := r.readBody(p)
		if n > 0 || len(p) == 0 {
			r.failures = 0
			return n, nil // an error recurs on the next call
		}
		if err == nil {
			continue
		}

		// The client has retried a request that the registry refused.
		if r.body == nil && (r.read == 0 || httpStatus(err) != 0) {
			return 0, err
		}
		r.close()
		r.failures++
		if r.failures == maxAttempts {
			return 0, fmt.Errorf("%w after %d of %d bytes", errTruncated, r.read, r.size)
		}
		if err := r.sleep(r.failures); err != nil {
			return 0, err
		}
	}
	return 0, io.EOF
}

// readBody reads once, and discards what an earlier request has delivered.
func (r *blobReader) readBody(p []byte) (int, error) {
	if r.body == nil {
		body, start, err := r.open(r.read)
		if err != nil {
			return 0, err
		}
		r.body = body
		r.position = start
	}

	isRepeated := r.position < r.read
	end := r.size
	if isRepeated {
		end = r.read
	}
	n, err := r.body.Read(p[:min(int64(len(p)), end-r.position)])
	r.position += int64(n)
	r.read = max(r.read, r.position)
	if n > 0 {
		r.progress(r.read)
	}

	if isRepeated {
		return 0, err
	}
	return n, err
}

func (r *blobReader) close() {
	if r.body != nil {
		r.body.Close()
		r.body = nil
	}
}

func (p *pull) awaitRetry(ctx context.Context, failures int) error {
	if !sleep.For(ctx, p.store.retryDelay<<(failures-1)) {
		return context.Cause(ctx)
	}
	return nil
}

// openBlob is blobReader's open. The client's own check of the digest fails at the end of
// a partial body, which blobReader does not report; writeBlob checks the whole.
func (p *pull) openBlob(ctx context.Context, blob v1.Descriptor, offset int64) (io.ReadCloser, int64, error) {
	wanted := &blobRange{blob: blob, offset: offset}
	ctx = context.WithValue(ctx, blobRangeKey{}, wanted)

	// Asking by digest ignores the URLs that a manifest may give for a layer.
	layer, err := p.client.Layer(ctx, p.at.actual.Context().Digest(blob.Digest.String()))
	if err != nil {
		return nil, 0, err
	}
	body, err := layer.Compressed()
	if err != nil || !wanted.isGranted {
		return body, 0, err
	}
	return body, offset, nil
}

type blobRangeKey struct{}

// blobRange asks rangeTransport for the rest of a blob.
type blobRange struct {
	blob      v1.Descriptor
	offset    int64
	isGranted bool
}

// rangeTransport adds Range requests to the registry client, which has none, but handles
// authentication, retries and the checks of redirects.
type rangeTransport struct{ next http.RoundTripper }

func (t rangeTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	wanted, _ := request.Context().Value(blobRangeKey{}).(*blobRange)
	if wanted == nil || wanted.offset == 0 || !isBlobRequest(request, wanted.blob.Digest) {
		return t.next.RoundTrip(request)
	}

	ranged := request.Clone(request.Context())
	ranged.Header.Set("Range", fmt.Sprintf("bytes=%d-%d", wanted.offset, wanted.blob.Size-1))
	response, err := t.next.RoundTrip(ranged)
	if err != nil {
		return nil, err
	}

	isPartial := response.StatusCode == http.StatusPartialContent
	wanted.isGranted = isPartial && strings.HasPrefix(response.Header.Get("Content-Range"), fmt.Sprintf("bytes %d-", wanted.offset))
	switch {
	case wanted.isGranted:
		response.StatusCode = http.StatusOK // the client accepts no other
	case isPartial, response.StatusCode == http.StatusRequestedRangeNotSatisfiable:
		response.Body.Close()
		return t.next.RoundTrip(request)
	}
	return response, nil
}

// isBlobRequest tells the request for a blob, and its redirects, from that for a token.
func isBlobRequest(request *http.Request, digest v1.Hash) bool {
	for request.Response != nil && request.Response.Request != nil {
		request = request.Response.Request
	}
	return strings.HasSuffix(request.URL.Path, "/blobs/"+digest.String())
}
