package main

import (
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/google/go-containerregistry/pkg/registry"
	"github.com/rogpeppe/go-internal/testscript"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

// servePrivateRegistry serves one registry at two URLs. The second needs the password "secret".
func servePrivateRegistry(t *testing.T) (openURL, privateURL string) {
	handler := registry.New(registry.Logger(log.New(io.Discard, "", 0)))
	open := httptest.NewServer(handler)
	t.Cleanup(open.Close)

	private := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, password, _ := r.BasicAuth(); password != "secret" {
			w.Header().Set("WWW-Authenticate", `Basic realm="test"`)
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		handler.ServeHTTP(w, r)
	}))
	t.Cleanup(private.Close)
	return open.URL, private.URL
}

// serveCuttingRegistry serves an empty registry that drops the connection of every upload.
func serveCuttingRegistry(t *testing.T) string {
	handler := registry.New(registry.Logger(log.New(io.Discard, "", 0)))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPatch || r.Method == http.MethodPut {
			panic(http.ErrAbortHandler)
		}
		handler.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// TestBuiltImages runs scripts with registry.test, which works, and in place of all
// other registries one that is empty and refuses writes.
func TestBuiltImages(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()
	serve := func(writable bool) string {
		handler := registry.New(registry.Logger(log.New(io.Discard, "", 0)))
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if !writable && r.Method != http.MethodGet && r.Method != http.MethodHead {
				http.Error(w, `{"errors":[{"code":"DENIED","message":"read only"}]}`, http.StatusForbidden)
				return
			}
			handler.ServeHTTP(w, r)
		}))
		t.Cleanup(server.Close)
		return server.URL
	}
	empty := serve(false)
	open, private := servePrivateRegistry(t)
	testscript.Run(t, harness.ConfigureScripts(t, "testdata/images", map[string]string{
		"WRIT_REGISTRY_MIRRORS": "registry.test=" + serve(true) + ",*=" + empty, "EMPTY_REGISTRY": empty,
		"OPEN_REGISTRY": open, "PRIVATE_REGISTRY": private, "CUTTING_REGISTRY": serveCuttingRegistry(t),
	}))
}
