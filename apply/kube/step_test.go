package kube

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/object"
)

func TestReplacementReportsRecreatedObject(t *testing.T) {
	const recreated = `{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "web", "namespace": "default", "uid": "new"}}`
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet && r.Method != http.MethodDelete {
			t.Errorf("the recreated object got a %s request", r.Method)
		}
		_, _ = io.WriteString(w, recreated)
	}))
	defer server.Close()

	c, err := client.New(client.Config{Server: server.URL})
	if err != nil {
		t.Fatal(err)
	}
	doc, err := object.Parse([]byte(recreated))
	if err != nil {
		t.Fatal(err)
	}

	replacement := newWork(&Cluster{c}, []api.Operation{
		{Action: api.ActionDelete, Object: doc, UID: "old"},
		{Action: api.ActionCreate, Object: doc},
	})
	done, err := replacement.step(t.Context(), 0)
	if done != 1 || !apierrors.IsConflict(err) || !strings.Contains(err.Error(), "created concurrently") {
		t.Errorf("got %d operations done and %v, want the deletion and a conflict", done, err)
	}
}
