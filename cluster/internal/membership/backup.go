package membership

import (
	"context"
	"io"
	"net/http"
	"time"

	"github.com/writ-dev/writ/cluster/internal/backup"
	"github.com/writ-dev/writ/cluster/store"
	"github.com/writ-dev/writ/internal/section"
)

// serveBackup streams one revision of the leader's state, and with "volumes" also the
// images and volumes. It blocks no writer of objects.
func (m *Member) serveBackup(w http.ResponseWriter, r *http.Request) error {
	shared, err := m.o.Credentials.Shared()
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	header := backup.Header{Created: time.Now().UTC().Truncate(time.Second), Version: m.o.Version, Credentials: shared}
	if state := m.o.Store.View(); r.URL.Query().Has("volumes") {
		err = m.writeWithVolumes(r.Context(), flushingWriter{w}, header, state)
	} else {
		err = backup.Write(w, header, state)
	}
	if err != nil {
		m.o.Logger.Warn("send a backup", "error", err) // the client finds it truncated
	}
	return nil
}

// flushingWriter sends each write at once. A node can be silent for minutes while it copies a
// volume, and the client must have the response's header and the node's notices by then.
type flushingWriter struct{ to http.ResponseWriter }

func (w flushingWriter) Write(b []byte) (int, error) {
	n, err := w.to.Write(b)
	if err != nil {
		return n, err
	}
	return n, http.NewResponseController(w.to).Flush()
}

func (m *Member) writeWithVolumes(ctx context.Context, w io.Writer, header backup.Header, state store.Snapshot) error {
	out, err := backup.BeginVolumes(w, header, state)
	if err != nil {
		return err
	}
	if err := m.writeImages(out); err != nil {
		return err
	}
	if err := m.o.WriteVolumes(ctx, out, state); err != nil {
		return err
	}
	return out.Close()
}

func (m *Member) writeImages(out *section.Writer) error {
	files, err := m.o.Images.List()
	for _, name := range files {
		var trailer section.Trailer
		_ = out.Begin(section.Header{Kind: section.Image, Name: string(name)}) // End repeats an error.
		f, err := m.o.Images.Open(name)
		if err == nil {
			_, err = io.Copy(out, f)
			f.Close()
		}
		if err != nil {
			trailer.Error = err.Error()
		}
		if err := out.End(trailer); err != nil {
			return err
		}
	}
	return err
}
