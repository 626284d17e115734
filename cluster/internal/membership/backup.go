package membership

import (
	"net/http"
	"time"

	"github.com/writ-dev/writ/cluster/internal/backup"
)

// serveBackup streams one revision of the leader's state. It blocks no writer.
func (m *Member) serveBackup(w http.ResponseWriter, _ *http.Request) error {
	shared, err := m.o.Credentials.Shared()
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	header := backup.Header{Created: time.Now().UTC().Truncate(time.Second), Version: m.o.Version, Credentials: shared}
	if err := backup.Write(w, header, m.o.Store.View()); err != nil {
		m.o.Logger.Warn("send a backup", "error", err) // the client finds it truncated
	}
	return nil
}
