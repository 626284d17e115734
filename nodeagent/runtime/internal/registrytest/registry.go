// Package registrytest serves an image to the tests of runtimes.
package registrytest

import (
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/remote"

	"github.com/writ-dev/writ/nodeagent/image"
	"github.com/writ-dev/writ/nodeagent/runtime"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Serve puts img in a loopback registry that needs a password and mirrors all others.
func Serve(t *testing.T, img v1.Image) (ref string, secret runtime.PullSecret) {
	handler := registry.New(registry.Logger(log.New(io.Discard, "", 0)))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, password, _ := r.BasicAuth(); password != "p" {
			w.Header().Set("WWW-Authenticate", `Basic realm="test"`)
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		handler.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	config := t.TempDir()
	check(t, os.WriteFile(filepath.Join(config, "config.json"), []byte("{}"), 0o600))
	t.Setenv("DOCKER_CONFIG", config)
	t.Setenv(image.MirrorsEnv, "*="+server.URL)
	tag, err := name.NewTag(server.Listener.Addr().String() + "/probe")
	check(t, err)
	check(t, remote.Write(tag, img, remote.WithAuth(&authn.Basic{Username: "u", Password: "p"})))
	return "registry.test/probe", runtime.PullSecret{Data: []byte(`{"auths":{"registry.test":{"username":"u","password":"p"}}}`)}
}
