package s3

import (
	"context"
	"fmt"
	"io"
	"sync/atomic"
)

// All parts but the last have one size, because some servers require that.
const partSize, maxParts = 16 << 20, 10_000

// Upload creates an object from what write produces. It calls write only after the server
// has accepted the upload, and holds two parts in memory. The object appears only if write
// succeeds. After a failure, Upload aborts the upload.
func (c *Client) Upload(ctx context.Context, key string, metadata Metadata, write func(io.Writer) error) error {
	m, err := c.beginMultipart(ctx, key, metadata)
	if err != nil {
		return err
	}
	defer m.abort(ctx)

	sendCtx, cancel := context.WithCancel(ctx)
	w := &partWriter{multipart: m, ctx: sendCtx}
	defer func() {
		cancel()
		_ = w.awaitPart()
	}()

	if err := write(w); err != nil {
		return err
	}
	if err := w.flush(); err != nil {
		return err
	}
	if err := w.awaitPart(); err != nil {
		return err
	}
	return m.complete(ctx)
}

// partWriter fills one part while it sends the previous one.
type partWriter struct {
	multipart *multipart
	ctx       context.Context // that of Upload, since Write has none
	// filling is the next part, and spare the buffer of the one before.
	filling, spare []byte
	sending        *transfer
}

// transfer is a part on its way.
type transfer struct {
	sent     atomic.Int64
	advanced chan struct{}
	// done is closed when err is set.
	done chan struct{}
	err  error
}

func (w *partWriter) Write(p []byte) (written int, _ error) {
	for len(p) > 0 {
		if len(w.filling) == partSize {
			if err := w.flush(); err != nil {
				return written, err
			}
		}
		if w.filling == nil {
			w.filling = make([]byte, 0, partSize)
		}

		n := min(len(p), partSize-len(w.filling))
		w.filling = append(w.filling, p[:n]...)
		written += n
		p = p[n:]
	}
	return written, w.keepPace()
}

// keepPace waits until the previous part has sent as much as the next one holds. On a slow
// link the producer is then slowed evenly, and not stalled for the time of a whole part.
func (w *partWriter) keepPace() error {
	t := w.sending
	for t != nil && t.sent.Load() < int64(len(w.filling)) {
		select {
		case <-t.advanced:
		case <-t.done:
			return t.err
		}
	}
	return nil
}

func (w *partWriter) awaitPart() error {
	if w.sending == nil {
		return nil
	}
	<-w.sending.done
	return w.sending.err
}

// flush starts to send the part that was being filled.
func (w *partWriter) flush() error {
	if err := w.awaitPart(); err != nil {
		return err
	}
	if len(w.multipart.parts) == maxParts {
		return fmt.Errorf("the object exceeds the limit of %d GiB; save it to a directory instead", int64(partSize)*maxParts>>30)
	}

	t := &transfer{advanced: make(chan struct{}, 1), done: make(chan struct{})}
	r := w.multipart.newPartRequest()
	r.body = w.filling
	r.onSent = func(total int) {
		t.sent.Store(int64(total))
		select {
		case t.advanced <- struct{}{}:
		default:
		}
	}
	w.sending = t
	w.filling = w.spare[:0]
	w.spare = r.body

	go func() {
		defer close(t.done)
		header, _, err := w.multipart.client.call(w.ctx, r)
		if err != nil {
			t.err = err
			return
		}
		w.multipart.addPart(header.Get("ETag"))
	}()
	return nil
}
