package cli

import (
	"errors"
	"io"
	"log"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"github.com/writ-dev/writ/nodeagent/image"
)

func TestImageRoundTrip(t *testing.T) {
	server := httptest.NewServer(registry.New(registry.Logger(log.New(io.Discard, "", 0))))
	defer server.Close()
	dir := t.TempDir()
	t.Setenv(image.MirrorsEnv, "*="+server.URL)
	t.Setenv("XDG_CACHE_HOME", dir)
	t.Setenv("DOCKER_CONFIG", dir)
	t.Setenv("PATH", dir) // Without newuidmap, rm and prune stay in this process.
	file := filepath.Join(dir, "image.tar")
	if err := errors.Join(tarball.WriteToFile(file, name.MustParseReference("web:1"), empty.Image),
		os.WriteFile(filepath.Join(dir, "config.json"), []byte("{}"), 0o600)); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		args []string
		code int
		want string
	}{
		{[]string{"load", file}, 0, "web@sha256:"},
		{[]string{"push", "web:1", "shop/web:2"}, 0, server.Listener.Addr().String() + "/shop/web@sha256:"},
		{[]string{"prune", "-o", "json"}, 0, "[]"},
		{[]string{"rm", "web:1"}, 0, ""},
		{[]string{"push", "web:1"}, 1, "no such image in the local store"},
		{[]string{"pull", "shop/web:3"}, 1, "check the name and tag"},
		{[]string{"pull", "shop/web:2"}, 0, "shop/web@sha256:"},
		{[]string{"prune"}, 0, "shop/web:2"},
	} {
		out, err := os.Create(filepath.Join(dir, "output"))
		if err != nil {
			t.Fatal(err)
		}
		code := Main(append([]string{"image"}, step.args...), out, out)
		out.Close()
		if got, err := os.ReadFile(out.Name()); err != nil || code != step.code || !strings.Contains(string(got), step.want) {
			t.Fatalf("%+v: exit %d, output %q, %v", step, code, got, err)
		}
	}
}
