//go:build linux

package nodeagent

import (
	"errors"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/random"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/nodeagent/image"
	"github.com/writ-dev/writ/nodeagent/runtime/sandbox"
)

func admitAll(http.ResponseWriter, *http.Request) bool { return true }

// pullRandomImage puts an image into the store through serveImage's mirror.
func (c *cluster) pullRandomImage(store *image.Store, repository string, size int64, lastUse time.Time) {
	c.t.Helper()
	img, err := random.Image(size, 1)
	c.must(err)
	tag, err := name.NewTag(strings.TrimPrefix(os.Getenv(image.MirrorsEnv), "*=http://") + "/" + repository)
	c.must(err)
	c.must(remote.Write(tag, img))
	pulled, err := store.Pull(c.t.Context(), "registry.test/"+repository, image.PullOptions{})
	c.must(err)
	c.must(os.Chtimes(filepath.Join(c.imageDir, "locks", "image-"+strings.TrimPrefix(pulled.Digest, "sha256:")), lastUse, lastUse))
}

func wantImages(t *testing.T, store *image.Store, present map[string]bool) {
	t.Helper()
	for repository, want := range present {
		if _, err := store.Resolve("registry.test/" + repository); (err == nil) != want {
			t.Errorf("image %s: got error %v, want present=%v", repository, err, want)
		}
	}
}

func TestImageGCRemovesIdleImages(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	testenv.RequirePods(t)
	c := &cluster{t: t, dir: t.TempDir(), imageDir: t.TempDir(), stop: func() {}}
	c.serveImage(admitAll)
	store, err := image.Open(c.imageDir)
	c.must(err)
	rt, err := sandbox.New(sandbox.Options{Dir: c.dir, Images: store})
	c.must(err)
	defer rt.Close()
	expired := time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC).Add(-imageMaxIdle) // by synctest's clock
	for repository, lastUse := range map[string]time.Time{"idle": expired, "named": expired, "recent": expired.Add(time.Hour)} {
		c.pullRandomImage(store, repository, 1, lastUse)
	}
	pods := newPodSet(&agent{o: Options{Runtime: rt}, log: slog.New(slog.DiscardHandler)})
	waiting := app("waiting")
	waiting.Spec.InitContainers = []corev1.Container{{Image: "registry.test/named"}}
	pods.pods["uid"] = &hostedPod{pod: waiting}
	synctest.Test(t, func(t *testing.T) {
		go pods.collectImages(t.Context())
		time.Sleep(imageGCPeriod + time.Second)
		wantImages(t, store, map[string]bool{"idle": false, "named": true, "recent": true})
		time.Sleep(time.Hour)
		wantImages(t, store, map[string]bool{"named": true, "recent": false})
	})
}

func TestImageGCOnFullDisk(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	if !enterMountNamespace(t) {
		return
	}
	for _, step := range []string{"download", "unpack"} {
		t.Run(step, func(t *testing.T) {
			c := newCluster(t)
			c.stop()
			c.imageDir = t.TempDir()
			c.must(syscall.Mount("tmpfs", c.imageDir, "tmpfs", 0, "size=48m"))
			t.Cleanup(func() { c.must(syscall.Unmount(c.imageDir, syscall.MNT_DETACH)) })
			c.start(c.client())
			ref := c.serveImage(admitAll)
			store, err := image.Open(c.imageDir)
			c.must(err)
			c.pullRandomImage(store, "idle", 24<<20, time.Now().Add(-time.Hour))
			c.pullRandomImage(store, "recent", 1, time.Now())
			if step == "unpack" {
				_, err := store.Pull(t.Context(), ref, image.PullOptions{})
				c.must(err)
			}
			if err := os.WriteFile(filepath.Join(c.imageDir, "filler"), make([]byte, 24<<20), 0o600); !errors.Is(err, syscall.ENOSPC) {
				t.Fatalf("fill the disk: %v", err)
			}
			c.running(c.launch("web", "containers: [{name: app, args: [serve], image: '"+ref+"'}]"))
			wantImages(t, store, map[string]bool{"idle": false, "recent": true})
		})
	}
}
