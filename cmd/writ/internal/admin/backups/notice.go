package backups

import (
	"bytes"
	"context"
	"io"
	"time"

	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/internal/section"
)

// volumesMagic is the line before the sections of a backup with volumes.
const volumesMagic = "writ backup 2\n"

// silenceNotice is how long the cluster may send nothing before the user is told why.
const silenceNotice = 10 * time.Second

// printNotices returns a variant of open that prints the notices of a backup's sections as
// warnings, as soon as they arrive.
func printNotices(ui *terminal.Printer, open func(context.Context) (io.ReadCloser, error)) func(context.Context) (io.ReadCloser, error) {
	return func(ctx context.Context) (io.ReadCloser, error) {
		stream, err := open(ctx)
		if err != nil {
			return nil, err
		}
		return &noticeReader{Closer: stream, source: recordingReader{from: stream}, ui: ui}, nil
	}
}

// noticeReader passes a stream on unchanged, and parses it one frame ahead. It leaves a
// stream that it cannot parse to the verification.
type noticeReader struct {
	io.Closer
	source    recordingReader
	ui        *terminal.Printer
	sections  *section.Reader
	discarded [64 << 10]byte
	hasEnded  bool
}

func (r *noticeReader) Read(b []byte) (int, error) {
	explanation := time.AfterFunc(silenceNotice, func() {
		r.ui.Step("waiting", "for a node, which is copying a volume locally or still serves another backup")
	})
	defer explanation.Stop()

	for r.source.recorded.Len() == 0 && !r.hasEnded {
		r.hasEnded = !r.parseMore()
	}

	switch {
	case r.source.recorded.Len() > 0:
		return r.source.recorded.Read(b)
	case r.source.err != nil:
		return 0, r.source.err
	}
	return r.source.from.Read(b)
}

// parseMore reports whether further sections may follow.
func (r *noticeReader) parseMore() bool {
	if r.sections == nil {
		r.sections = section.NewReader(&r.source)
		magic, _ := io.ReadAll(io.LimitReader(&r.source, int64(len(volumesMagic)))) // source keeps the error.
		return string(magic) == volumesMagic
	}

	if _, err := r.sections.Read(r.discarded[:]); err != io.EOF {
		return err == nil
	}

	header, err := r.sections.Next()
	if header.Notice != "" {
		r.ui.Warnf("%s", terminal.Sanitize(header.Notice))
	}
	return err == nil
}

// recordingReader keeps what it has read, and the error that ended it.
type recordingReader struct {
	from     io.Reader
	recorded bytes.Buffer
	err      error
}

func (r *recordingReader) Read(b []byte) (n int, _ error) {
	if r.err == nil {
		n, r.err = r.from.Read(b)
		r.recorded.Write(b[:n])
	}
	return n, r.err
}
