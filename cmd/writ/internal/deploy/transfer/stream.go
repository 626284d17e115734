package transfer

import (
	"context"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/internal/sleep"
)

// startPipe returns what produce writes, followed by its error. The caller closes the pipe.
func startPipe(produce func(io.Writer) error) *io.PipeReader {
	r, w := io.Pipe()
	go func() { w.CloseWithError(produce(w)) }()
	return r
}

// closeOnWrite closes a stream when something is written to it.
type closeOnWrite struct{ stream io.Closer }

func (c closeOnWrite) Write(p []byte) (int, error) { return len(p), c.stream.Close() }

// meter counts the bytes that are written to it.
type meter struct{ atomic.Int64 }

func (m *meter) Write(p []byte) (int, error) {
	m.Add(int64(len(p)))
	return len(p), nil
}

// showProgress prints the count at growing intervals, until stop is called.
func (m *meter) showProgress(ctx context.Context, ui *terminal.Printer, label string) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var printing sync.WaitGroup
	printing.Go(func() {
		for began := time.Now(); sleep.For(ctx, min(2*time.Second+time.Since(began)/10, 30*time.Second)); {
			ui.Step(label, "%s after %s", formatSize(m.Load()), time.Since(began).Round(time.Second))
		}
	})

	return func() {
		cancel()
		printing.Wait()
	}
}

func formatSize(bytes int64) string {
	if bytes < 1e6 {
		return fmt.Sprintf("%d bytes", bytes)
	}
	return fmt.Sprintf("%.1f MB", float64(bytes)/1e6)
}

// withholder passes on all but the last bytes that are written to it.
type withholder struct {
	output io.Writer
	size   int
	held   []byte
}

func (w *withholder) Write(p []byte) (int, error) {
	w.held = append(w.held, p...)
	if excess := len(w.held) - w.size; excess > 0 {
		if _, err := w.output.Write(w.held[:excess]); err != nil {
			return 0, err
		}
		w.held = append(w.held[:0], w.held[excess:]...)
	}
	return len(p), nil
}
