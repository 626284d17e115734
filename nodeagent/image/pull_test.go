//go:build linux

package image

import (
	"archive/tar"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"

	"github.com/writ-dev/writ/internal/testenv"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err error, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if err == nil || !strings.Contains(err.Error(), part) {
			t.Errorf("got error %v, want one with %q", err, part)
		}
	}
}

// wantEmpty checks that a store holds nothing of any image.
func wantEmpty(t *testing.T, s *Store) {
	t.Helper()
	for _, pattern := range []string{"blobs/*/*", "rootfs/*", "tmp/*"} {
		if left := must(filepath.Glob(filepath.Join(s.dir, pattern))); len(left) > 0 {
			t.Errorf("left behind: %q", left)
		}
	}
	if list := must(s.List()); len(list) > 0 {
		t.Errorf("still listed: %v", list)
	}
}

// interceptor reports whether it has answered a request.
type interceptor func(http.ResponseWriter, *http.Request) bool

// serveRegistry starts a registry as the mirror of all others and hides the
// user's credentials. The result installs an interceptor.
func serveRegistry(t testing.TB) func(interceptor) {
	var current atomic.Pointer[interceptor]
	handler := registry.New(registry.Logger(log.New(io.Discard, "", 0)))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if f := current.Load(); f == nil || !(*f)(w, r) {
			handler.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(server.Close)
	t.Setenv(MirrorsEnv, "*="+server.URL)
	setDockerConfig(t, "{}")
	return func(f interceptor) { current.Store(&f) }
}

func setDockerConfig(t testing.TB, config string) {
	dir := t.TempDir()
	check(t, os.WriteFile(filepath.Join(dir, "config.json"), []byte(config), 0o600))
	t.Setenv("DOCKER_CONFIG", dir)
}

func publish(t testing.TB, ref string, content remote.Taggable) {
	t.Helper()
	check(t, remote.Push(must(locateImage(ref)).actual, content))
}

// imageFor makes an image whose file /a holds data.
func imageFor(t testing.TB, arch, data string) v1.Image {
	img := imageOf(t, archive(t, dir("d/", 0o555), file("a", data), link(tar.TypeLink, "d/a", "a")))
	config := must(img.ConfigFile()).DeepCopy()
	config.OS, config.Architecture = "linux", arch
	return must(mutate.ConfigFile(img, config))
}

func indexFor(t testing.TB, archs ...string) v1.ImageIndex {
	var index v1.ImageIndex = empty.Index
	for _, arch := range archs {
		index = mutate.AppendManifests(index, mutate.IndexAddendum{Add: imageFor(t, arch, arch),
			Platform: &v1.Platform{OS: "linux", Architecture: arch}})
	}
	return index
}

func wantData(t *testing.T, s *Store, ref, want string) {
	t.Helper()
	root, err := s.Unpack(t.Context(), ref)
	check(t, err)
	if got := string(must(os.ReadFile(filepath.Join(root.Layers[0], "a")))); got != want {
		t.Errorf("%s holds %q, want %q", ref, got, want)
	}
}

func TestPullByTagAndDigest(t *testing.T) {
	serveRegistry(t)
	index := indexFor(t, "mips", runtime.GOARCH)
	publish(t, "app:1", index)
	pinned := "app:1@" + must(index.Digest()).String()
	s := open(t)
	var done, total int64
	must(s.Pull(t.Context(), "docker.io/library/app:1", PullOptions{Progress: func(d, all int64) { done, total = d, all }}))
	if done == 0 || done != total {
		t.Errorf("progress ended at %d of %d", done, total)
	}
	wantData(t, s, "app:1", runtime.GOARCH)

	publish(t, "app:1", imageFor(t, runtime.GOARCH, "newer"))
	must(s.Pull(t.Context(), "app:1", PullOptions{}))
	wantData(t, s, pinned, runtime.GOARCH)
	check(t, s.Remove(pinned))
	must(s.Pull(t.Context(), pinned, PullOptions{}))
	wantData(t, s, pinned, runtime.GOARCH)
	wantData(t, s, "app:1", "newer")
}

func TestPullFailures(t *testing.T) {
	img := imageFor(t, runtime.GOARCH, "x")
	layer := must(img.Manifest()).Layers[0]
	onLayer := func(f http.HandlerFunc) interceptor {
		return func(w http.ResponseWriter, r *http.Request) bool {
			match := strings.HasSuffix(r.URL.Path, layer.Digest.Hex)
			if match {
				f(w, r)
			}
			return match
		}
	}
	status := func(code int) interceptor {
		return func(w http.ResponseWriter, _ *http.Request) bool { w.WriteHeader(code); return true }
	}
	zeros := func(n int64) interceptor {
		return onLayer(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(make([]byte, n)) })
	}
	for _, test := range []struct {
		name, ref     string
		fault         interceptor
		cause, remedy string
	}{
		{"unknown", "none", nil, "no such image", "check the name"},
		{"foreign image", "foreign:image", nil, "only for linux/mips", "--platform"},
		{"foreign index", "foreign:index", nil, "only for linux/mips", "--platform"},
		{"rate limit", "app", status(429), "rate limiting", MirrorsEnv},
		{"outage", "app", status(503), "unavailable", "try again"},
		{"truncated", "app", zeros(10), "truncated after 10 of", "check the connection"},
		{"wrong digest", "app", zeros(layer.Size), "does not match its digest", "push the image"},
		{"stalled", "app", onLayer(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }), "timed out", "check the network"},
	} {
		t.Run(test.name, func(t *testing.T) {
			intercept, s := serveRegistry(t), open(t)
			publish(t, "app", img)
			publish(t, "foreign:image", imageFor(t, "mips", "x"))
			publish(t, "foreign:index", indexFor(t, "mips"))
			if test.fault != nil {
				intercept(test.fault)
			}
			if test.name == "stalled" {
				s.stallTimeout = 200 * time.Millisecond
			}
			_, err := s.Pull(t.Context(), test.ref, PullOptions{})
			wantError(t, err, test.ref, test.cause, test.remedy)
			wantEmpty(t, s)
			if test.fault == nil || test.name == "stalled" {
				return
			}
			// A fault that passes is retried.
			var faults atomic.Int32
			intercept(func(w http.ResponseWriter, r *http.Request) bool {
				return faults.Load() < 2 && test.fault(w, r) && faults.Add(1) > 0
			})
			must(s.Pull(t.Context(), "app", PullOptions{}))
			wantData(t, s, "app", "x")
		})
	}
}

func TestPullOnFullDisk(t *testing.T) {
	testenv.RequirePods(t)
	const env = "WRIT_TEST_SMALL_DISK"
	disk := os.Getenv(env)
	if disk == "" {
		cmd := exec.CommandContext(t.Context(), "/proc/self/exe", "-test.run=^TestPullOnFullDisk$")
		cmd.Env = append(os.Environ(), env+"="+t.TempDir())
		cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWUSER | syscall.CLONE_NEWNS,
			UidMappings: []syscall.SysProcIDMap{{HostID: os.Geteuid(), Size: 1}},
			GidMappings: []syscall.SysProcIDMap{{HostID: os.Getegid(), Size: 1}}}
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return
	}
	check(t, syscall.Mount("tmpfs", disk, "tmpfs", 0, "size=3m"))
	serveRegistry(t)
	s := must(Open(disk))
	publish(t, "large", imageFor(t, runtime.GOARCH, strings.Repeat("x", 4<<20)))
	_, err := s.Pull(t.Context(), "large", PullOptions{})
	wantError(t, err, "is full", "`writ image prune` (no space left on device)")
	wantEmpty(t, s)

	publish(t, "medium", imageFor(t, runtime.GOARCH, strings.Repeat("x", 2<<20)))
	must(s.Pull(t.Context(), "medium", PullOptions{}))
	_, err = s.Unpack(t.Context(), "medium")
	wantError(t, err, "is full", "writ image prune")

	// The remedy must work without a free byte.
	wantError(t, os.WriteFile(filepath.Join(disk, "filler"), make([]byte, 3<<20), 0o600), "no space")
	must(must(Open(disk)).Prune(PruneOptions{}))
	wantEmpty(t, s)
}

func TestPullCredentials(t *testing.T) {
	const ref = "registry.test/team/app"
	intercept := serveRegistry(t)
	publish(t, ref, imageFor(t, runtime.GOARCH, "x"))
	intercept(func(w http.ResponseWriter, r *http.Request) bool {
		if user, password, _ := r.BasicAuth(); user == "u" && password == "p" {
			return false
		}
		w.Header().Set("WWW-Authenticate", `Basic realm="test"`)
		w.WriteHeader(http.StatusUnauthorized)
		return true
	})
	bin := t.TempDir()
	check(t, os.WriteFile(filepath.Join(bin, "docker-credential-test"), []byte("#!/bin/sh\necho '{\"Username\":\"u\",\"Secret\":\"p\"}'\n"), 0o755))
	t.Setenv("PATH", bin)
	config := func(host, password string) string {
		return fmt.Sprintf(`{"auths":{%q:{"username":"u","password":%q}}}`, host, password)
	}
	for _, test := range []struct {
		name, docker string
		secrets      []string
		want         string
	}{
		{"none", "{}", nil, "docker login"},
		{"wrong", "{}", []string{config("registry.test", "wrong")}, "credentials are wrong"},
		{"for another registry", "{}", []string{config("other.test", "p")}, "imagePullSecrets"},
		{"malformed", "{}", []string{"{"}, `secret "s"`},
		{"second secret", "{}", []string{config("registry.test", "wrong"), config("*.test/team", "p")}, ""},
		{"dockercfg", "{}", []string{`{"https://registry.test/v1/":{"auth":"dTpw"}}`}, ""},
		{"Docker config", config(must(locateImage(ref)).actual.Context().RegistryStr(), "p"), nil, ""},
		{"credential helper", `{"credsStore":"test"}`, nil, ""},
		{"missing helper", `{"credsStore":"none"}`, nil, "DOCKER_CONFIG"},
	} {
		t.Run(test.name, func(t *testing.T) {
			setDockerConfig(t, test.docker)
			var o PullOptions
			for _, data := range test.secrets {
				o.Secrets = append(o.Secrets, PullSecret{Name: "s", Data: []byte(data)})
			}
			s := open(t)
			_, err := s.Pull(t.Context(), ref, o)
			if test.want == "" {
				check(t, err)
				return
			}
			wantError(t, err, test.want)
			wantEmpty(t, s)
		})
	}
}

func TestConcurrentPullsDownloadOnce(t *testing.T) {
	intercept, s := serveRegistry(t), open(t)
	publish(t, "app", imageFor(t, runtime.GOARCH, "x"))
	var downloads atomic.Int32
	intercept(func(_ http.ResponseWriter, r *http.Request) bool {
		if strings.Contains(r.URL.Path, "/blobs/") {
			downloads.Add(1)
		}
		return false
	})
	var wg sync.WaitGroup
	for range 8 {
		wg.Go(func() {
			if _, err := must(Open(s.dir)).Pull(t.Context(), "app", PullOptions{}); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	if n := downloads.Load(); n != 2 {
		t.Errorf("%d downloads, want one of the config and one of the layer", n)
	}
}

func TestPrune(t *testing.T) {
	serveRegistry(t)
	s := open(t)
	for _, ref := range []string{"unused", "running", "wanted"} {
		publish(t, ref, imageFor(t, runtime.GOARCH, ref))
		must(s.Pull(t.Context(), ref, PullOptions{}))
		wantData(t, s, ref, ref)
	}
	// A loaded image stays one after a round trip through a registry.
	putLayers(t, s, "local", archive(t, file("a", "local")))
	must(s.Push(t.Context(), "local", "local"))
	must(s.Pull(t.Context(), "local", PullOptions{}))
	root, release, err := must(Open(s.dir)).Acquire(t.Context(), "running")
	check(t, err)
	if removed := must(s.Prune(PruneOptions{UnusedFor: time.Hour})); len(removed) != 0 {
		t.Errorf("removed recent images %v", removed)
	}
	if removed := must(s.Prune(PruneOptions{Keep: []string{"wanted"}})); len(removed) != 1 || removed[0].Ref != "unused:latest" {
		t.Errorf("removed %v, want only unused", removed)
	}
	check(t, errors.Join(s.Remove("running"), s.Remove("local")))
	if _, err := os.Stat(filepath.Join(root.Layers[0], "a")); err != nil {
		t.Errorf("files of a running image: %v", err)
	}
	release()
	must(s.Prune(PruneOptions{}))
	wantEmpty(t, s)
}
