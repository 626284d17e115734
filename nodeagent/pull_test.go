//go:build linux

package nodeagent

import (
	"crypto/rand"
	"errors"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/nodeagent/image"
)

// serveImage publishes the app's image under a new name on a loopback mirror.
// Requests reach the registry if admit returns true.
func (c *cluster) serveImage(admit func(http.ResponseWriter, *http.Request) bool) (ref string) {
	handler := registry.New(registry.Logger(log.New(io.Discard, "", 0)))
	upload := httptest.NewServer(handler)
	defer upload.Close()
	index, err := layout.ImageIndexFromPath(filepath.Join(scratch, "images"))
	c.must(err)
	manifest, err := index.IndexManifest()
	c.must(err)
	img, err := index.Image(manifest.Manifests[0].Digest)
	c.must(err)
	img, err = mutate.CreatedAt(img, v1.Time{Time: time.Now()}) // a digest that was not built here
	c.must(err)
	path := "/app:" + rand.Text()
	tag, err := name.NewTag(upload.Listener.Addr().String() + path)
	c.must(err)
	c.must(remote.Write(tag, img))

	mirror := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if admit(w, r) {
			handler.ServeHTTP(w, r)
		}
	}))
	c.t.Cleanup(func() { c.stop(); mirror.Close() })
	c.must(os.WriteFile(filepath.Join(c.dir, "config.json"), []byte("{}"), 0o600))
	c.t.Setenv("DOCKER_CONFIG", c.dir)
	c.t.Setenv(image.MirrorsEnv, "*="+mirror.URL)
	return "registry.test" + path
}

func TestPodPullSecretsAndPolicy(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	c := newCluster(t)
	ref := c.serveImage(func(w http.ResponseWriter, r *http.Request) bool {
		_, password, _ := r.BasicAuth()
		if password != "p" {
			w.Header().Set("WWW-Authenticate", `Basic realm="test"`)
			w.WriteHeader(http.StatusUnauthorized)
		}
		return password == "p"
	})
	c.createYAML(api.ServiceAccount, "puller", "imagePullSecrets: [{name: login}]")
	spec := "containers:\n- name: app\n  args: [serve]\n  image: " + ref + "\n"
	p := c.launch("web", spec+"serviceAccountName: puller")
	c.awaitStatus(p, "ImagePullBackOff", "denied access", `"login" not found`)
	c.createYAML(api.Secret, "login", `stringData: {.dockerconfigjson: '{"auths":{"registry.test":{"username":"u","password":"p"}}}'}`)
	c.running(p)
	c.running(c.launch("present", spec))
	c.awaitStatus(c.launch("always", spec+"  imagePullPolicy: Always"), "denied access")
	c.running(c.launch("own-secret", spec+"  imagePullPolicy: Always\nimagePullSecrets: [{name: login}]"))
}

func TestPodDeletionCancelsPull(t *testing.T) {
	c := newCluster(t)
	var pending atomic.Int32
	ref := c.serveImage(func(_ http.ResponseWriter, r *http.Request) bool {
		if strings.Contains(r.URL.Path, "/manifests/") {
			pending.Add(1)
			<-r.Context().Done()
			pending.Add(-1)
		}
		return true
	})
	p := c.launch("web", "containers: [{name: app, image: '"+ref+"'}]")
	c.awaitStatus(p, "pulling "+ref)
	key := api.Pod.Key(p.Namespace, p.Name)
	c.must(c.system.Delete(t.Context(), key, ""))
	c.eventually("deletion", func() error {
		if _, err := c.system.Get(t.Context(), key); !apierrors.IsNotFound(err) || pending.Load() > 0 {
			return errors.New("the pod or its request is left")
		}
		return nil
	})
}
