package gitops

import (
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/lang/diag"
)

// An API server on an old etcd fails every watch that asks for initial events.
func TestWaitForSyncPollsWhenWatchFails(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	var watches, watchesUntilSynced atomic.Int32
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("watch") {
			watches.Add(1)
			fmt.Fprintln(w, `{"type":"ERROR","object":{"kind":"Status","code":504,"message":"Too large resource version"}}`)
			return
		}
		observed := 0
		if watches.Load() >= watchesUntilSynced.Load() {
			observed = 1
		}
		fmt.Fprintf(w, `{"apiVersion":"writ.dev/v1alpha1","kind":"Source","metadata":{"namespace":"default","name":"shop","generation":1,"resourceVersion":"1"},
			"spec":{"repo":"file:///shop"},"status":{"observedGeneration":%d}}`, observed)
	}))
	defer server.Close()
	c, err := client.New(client.Config{Server: server.URL, CA: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	ui, requested := &terminal.Printer{Err: io.Discard}, &api.Source{}
	requested.Namespace, requested.Name = "default", "shop"

	watchesUntilSynced.Store(1)
	if s, err := WaitForSync(t.Context(), ui, c, requested, 30*time.Second); err != nil || s.Status.ObservedGeneration != 1 {
		t.Errorf("got %+v, %v", s, err)
	}
	watchesUntilSynced.Store(1 << 30)
	_, err = WaitForSync(t.Context(), ui, c, requested, 3*time.Second)
	var text strings.Builder
	if diag.Print(&text, err); strings.Count(text.String(), "Too large resource version") != 1 {
		t.Errorf("the error does not name the failed watch once: %s", &text)
	}
}
