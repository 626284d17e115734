package apiserver_test

import (
	"context"
	"net/http"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/writ-dev/writ/cluster/api"
)

func (h *harness) rest(t testing.TB, protobuf bool) *rest.Config {
	t.Helper()
	c, err := clientcmd.BuildConfigFromFlags("", h.kubeconfig)
	if err != nil {
		t.Fatal(err)
	}
	c.QPS = -1
	if protobuf {
		c.ContentType = runtime.ContentTypeProtobuf
		c.AcceptContentTypes = runtime.ContentTypeProtobuf + ",application/json"
	}
	return c
}

// TestOwnClient goes through cluster/client: watch from 0, transactions,
// refusals by operation.
func TestOwnClient(t *testing.T) {
	h := start(t)
	c := h.admin(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if v, err := c.Version(ctx); err != nil || v.Major != "1" {
		t.Errorf("version: %v %v", v, err)
	}
	if err := c.Ready(ctx); err == nil {
		t.Log("ready")
	} else {
		t.Error(err)
	}
	events, err := c.Watch(ctx, api.ConfigMap, 0, api.ListOptions{Namespace: "shop"})
	if err != nil {
		t.Fatal(err)
	}
	if e := <-events; e.Type != api.Bookmark || e.Revision == 0 {
		t.Fatalf("first event: %+v", e)
	}
	ns, cm := must(t, `{"apiVersion":"v1","kind":"Namespace","metadata":{"name":"shop"}}`), must(t, `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"a","namespace":"shop"}}`)
	tx := api.Transaction{Operations: []api.Operation{{Action: api.ActionCreate, Object: ns}, {Action: api.ActionCreate, Object: cm}}}
	tx.DryRun = true
	if _, err := c.Transact(ctx, tx); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Get(ctx, ns.Key()); !apierrors.IsNotFound(err) {
		t.Errorf("after a dry run: %v", err)
	}
	tx.DryRun = false
	res, err := c.Transact(ctx, tx)
	if err != nil {
		t.Fatal(err)
	}
	for _, o := range res.Objects {
		if rev, uid := o.Meta().ResourceVersion, o.Meta().UID; uid == "" || rev == "" || rev != res.Objects[0].Meta().ResourceVersion {
			t.Errorf("%s: revision %q, uid %q", o.Key(), rev, uid)
		}
	}
	for e := range events {
		if e.Type == api.Added {
			if e.Object.Name() != "a" || e.Revision != res.Revision {
				t.Errorf("event: %+v, transaction %d", e, res.Revision)
			}
			break
		}
	}
	_, err = c.Transact(ctx, api.Transaction{Operations: []api.Operation{
		{Action: api.ActionCreate, Object: must(t, `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"b","namespace":"shop"}}`)},
		{Action: api.ActionUpdate, Object: cm, ResourceVersion: "1"},
		{Action: api.ActionCreate, Object: must(t, `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"c","namespace":"nowhere"}}`)},
	}})
	if !apierrors.IsConflict(err) {
		t.Fatalf("refused transaction: %v", err)
	}
	var fields []string
	for _, cause := range err.(apierrors.APIStatus).Status().Details.Causes {
		fields = append(fields, cause.Field)
	}
	if diff := cmp.Diff([]string{"operations[1]", "operations[2]"}, fields); diff != "" {
		t.Error(diff)
	}
	if _, err := c.Get(ctx, api.ConfigMap.Key("shop", "b")); !apierrors.IsNotFound(err) {
		t.Errorf("a refused transaction wrote: %v", err)
	}
	h.stop()
	if _, err := c.Get(ctx, cm.Key()); !apierrors.IsServiceUnavailable(err) {
		t.Errorf("without a server: %v", err)
	}
}

func TestUnauthenticated(t *testing.T) {
	h := start(t)
	c := &http.Client{Transport: &http.Transport{TLSClientConfig: h.adminTLS(t)}}
	c.Transport.(*http.Transport).TLSClientConfig.Certificates = nil
	defer c.CloseIdleConnections()
	for path, want := range map[string]int{"/healthz": 200, "/livez": 200, "/readyz": 200, "/version": 401, "/api/v1/secrets": 401, "/": 401, "/openapi/v3": 401} {
		resp, err := c.Get(h.url + path)
		if err != nil {
			t.Fatal(err)
		}
		_ = resp.Body.Close()
		if resp.StatusCode != want {
			t.Errorf("%s: %d, want %d", path, resp.StatusCode, want)
		}
	}
}
