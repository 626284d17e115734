package apiserver_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"testing"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/object"
)

// TestWatchCutInATransaction replays every tenth prefix of a real watch to a client.
func TestWatchCutInATransaction(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	h := start(t)
	var transaction api.Transaction
	for i := range 4 {
		o, err := object.Parse(fmt.Appendf(nil, `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"namespace":"default","name":"c%d"}}`, i))
		check(err)
		transaction.Operations = append(transaction.Operations, api.Operation{Action: api.ActionCreate, Object: o})
	}
	result, err := h.admin(t).Transact(t.Context(), transaction)
	check(err)
	direct := &http.Client{Transport: &http.Transport{TLSClientConfig: h.adminTLS(t), DisableKeepAlives: true}}
	response, err := direct.Get(fmt.Sprint(h.admin(t).URL(), "/api/v1/configmaps?watch=1&timeoutSeconds=1&fieldSelector=metadata.name!=c3&resourceVersion=", result.Revision-1))
	check(err)
	defer response.Body.Close()
	stream, err := io.ReadAll(response.Body)
	check(err)

	replay := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		size, _ := strconv.Atoi(r.FormValue("resourceVersion"))
		_, _ = w.Write(stream[:size])
	}))
	defer replay.Close()
	c, err := client.New(client.Config{Server: replay.URL})
	check(err)
	defer c.Close()
	for size, want := len(stream), 3; size >= 0; size, want = size-10, 0 {
		events, err := c.Watch(t.Context(), api.ConfigMap, uint64(size), api.ListOptions{})
		check(err)
		got := 0
		for range events {
			got++
		}
		if got != want {
			t.Fatalf("%d of %d bytes gave %d events, want %d", size, len(stream), got, want)
		}
	}
}
