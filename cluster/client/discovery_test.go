package client_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/writ-dev/writ/cluster/client"
)

func TestDiscoverGroupsKeepsOnlyTheCoreKinds(t *testing.T) {
	const format = `{"items": [{"metadata": {"name": %q}, "versions": [{"version": "v1", "resources": [
		{"resource": "things", "responseKind": {"kind": %q}, "verbs": ["get", "list", "watch"]}]}]}]}`

	// Each answer has a kind that is named after its request.
	requests := 0
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests++
		group := map[string]string{"/api": "", "/apis": "example.com"}[r.URL.Path]
		fmt.Fprintf(w, format, group, fmt.Sprint("Kind", requests))
	}))
	defer server.Close()

	c, err := client.New(client.Config{Server: server.URL})
	if err != nil {
		t.Fatal(err)
	}

	for _, want := range [][]string{{"Kind1", "Kind2"}, {"Kind1", "Kind3"}} {
		d, err := c.DiscoverGroups(t.Context())
		if err != nil {
			t.Fatal(err)
		}

		var got []string
		for _, k := range d.Kinds {
			got = append(got, k.Kind)
		}
		if !slices.Equal(got, want) {
			t.Errorf("got the kinds %v, want %v", got, want)
		}
	}
}
