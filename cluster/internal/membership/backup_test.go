package membership

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/auth"
	"github.com/writ-dev/writ/cluster/internal/imagestore"
	"github.com/writ-dev/writ/cluster/store"
	"github.com/writ-dev/writ/internal/section"
)

// flushRecorder remembers what had been written at the last flush.
type flushRecorder struct {
	*httptest.ResponseRecorder
	flushed string
}

func (r *flushRecorder) Flush() { r.flushed = r.Body.String() }

func TestBackupSendsANoticeAtOnce(t *testing.T) {
	credentials, err := auth.Open(auth.Options{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}

	m := &Member{o: Options{
		Store: store.New(store.Options{}), Credentials: credentials, Images: imagestore.New(t.TempDir(), nil),
		WriteVolumes: func(_ context.Context, out *section.Writer, _ store.Snapshot) error {
			return out.Begin(section.Header{Kind: section.Volume, Notice: "no room"})
		},
	}}
	response := &flushRecorder{ResponseRecorder: httptest.NewRecorder()}
	if err := m.serveBackup(response, httptest.NewRequest(http.MethodGet, api.PathBackup+"?volumes=true", nil)); err != nil {
		t.Fatal(err)
	}

	if !strings.Contains(response.flushed, "no room") {
		t.Error("the notice has stayed in the server's buffer")
	}
}
