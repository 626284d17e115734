package systemtest

import (
	"net"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/rogpeppe/go-internal/testscript"
	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

// mirror is the registry's address in the isolated network.
const mirror = "127.0.0.1:5000"

// TestShop runs examples/shop with real nginx, PostgreSQL and Redis. Their images
// come from testdata/shop/images/build.sh.
func TestShop(t *testing.T) {
	testenv.RequireSuite(t, "shop")
	t.Parallel()
	parts := findShopParts(t)
	if !harness.EnterIsolatedNetwork(t) {
		return
	}
	startShopServices(t, parts)

	// These mounts exist only in the test's mount namespace.
	shared := harness.CreateReadableDir(t)
	harness.WriteFile(t, filepath.Join(shared, "resolv.conf"), "nameserver 192.0.2.53\n")
	bindMount(t, filepath.Join(shared, "resolv.conf"), "/etc/resolv.conf")
	grantSubordinateIDs(t)

	_, modules, _ := harness.ReadGoEnv()
	readableModules := filepath.Join(shared, "modules")
	must(t, os.Mkdir(readableModules, 0o755))
	bindMount(t, modules, readableModules)

	for _, c := range []struct{ name, script, uid string }{
		{"root", "shop", "0"}, {"rootless", "shop", "65534"}, {"unconfigured", "no_subordinate_ids", "1"}, {"api", "incluster", "0"},
		{"production", "production", "0"}, {"copies", "copies", "0"}, {"restore", "restore", "0"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if slices.Contains([]string{"root", "production", "copies"}, c.name) { // the rootless run covers the same real parts
				testenv.RequireFull(t)
			}
			env := map[string]string{"WRIT_REGISTRY_MIRRORS": "*=" + mirror, "OWNER": c.uid + ":" + c.uid}
			if c.uid != "0" {
				env["RUN"] = "setpriv --clear-groups --reuid=" + c.uid + " --regid=" + c.uid
				env["GOMODCACHE"], env["GOCACHE"] = readableModules, ""
			}
			p := harness.ConfigureScripts(t, "", env)
			p.Files = []string{"testdata/shop/" + c.script + ".txtar"}
			testscript.Run(t, p)
		})
	}
}

func findShopParts(t testing.TB) string {
	parts := testenv.RequireInstalled(t, "shop")
	if os.Geteuid() != 0 {
		t.Fatal("this test needs root")
	}
	return parts
}

// startShopServices starts the external hosts and a registry with the shop's images.
func startShopServices(t testing.TB, parts string) {
	startOutside(t)
	startRegistry(t, parts)
	pushStandIn(t, filepath.Join(parts, "nginx.tar"), "SIGQUIT", "nginx:1.28")
	pushStandIn(t, filepath.Join(parts, "postgres.tar"), "SIGINT", "postgres:17.11-trixie", "postgres:17")
	pushStandIn(t, filepath.Join(parts, "redis.tar"), "", "redis:7.4.11-bookworm", "redis:7")
}

// bindMount mounts read-only until the test ends.
func bindMount(t testing.TB, source, target string) {
	must(t, unix.Mount(source, target, "", unix.MS_BIND, ""))
	t.Cleanup(func() { must(t, unix.Unmount(target, unix.MNT_DETACH)) })
	must(t, unix.Mount("", target, "", unix.MS_BIND|unix.MS_REMOUNT|unix.MS_RDONLY, ""))
}

func startRegistry(t testing.TB, parts string) {
	dir := t.TempDir()
	config := "version: 0.1\nlog: {level: error, accesslog: {disabled: true}}\nstorage: {filesystem: {rootdirectory: " + dir + "}}\nhttp: {addr: ':5000'}\n"
	must(t, os.WriteFile(filepath.Join(dir, "config.yaml"), []byte(config), 0o644))
	ended := harness.Serve(t, dir, filepath.Join(parts, "docker-registry"), "serve", "config.yaml")
	for {
		if c, err := net.Dial("tcp", mirror); err == nil {
			c.Close()
			return
		}
		select {
		case <-ended:
			t.Fatal("the registry has exited")
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// pushStandIn publishes a file system from testdata/shop/images/build.sh.
func pushStandIn(t testing.TB, archive, stopSignal string, tags ...string) {
	image := buildImage(t, archive, v1.Config{
		Entrypoint: []string{"/docker-entrypoint.sh"}, Env: []string{"PATH=/usr/sbin:/usr/bin"}, StopSignal: stopSignal,
	})
	for _, tag := range tags {
		pushImage(t, tag, image)
	}
}

// buildImage returns an image whose only layer is a tar file.
func buildImage(t testing.TB, archive string, config v1.Config) v1.Image {
	layer, err := tarball.LayerFromFile(archive, tarball.WithCompressedCaching)
	must(t, err)
	return buildImageOfLayer(t, layer, config)
}

func buildImageOfLayer(t testing.TB, layer v1.Layer, config v1.Config) v1.Image {
	image, err := mutate.ConfigFile(empty.Image, &v1.ConfigFile{OS: "linux", Architecture: runtime.GOARCH, RootFS: v1.RootFS{Type: "layers"}, Config: config})
	must(t, err)
	image, err = mutate.AppendLayers(image, layer)
	must(t, err)
	return image
}

// pushImage publishes an image as one of Docker Hub's official ones.
func pushImage(t testing.TB, tag string, image v1.Image) { pushIndex(t, "library/"+tag, image) }

// pushIndex publishes an image behind an index, like a public one.
func pushIndex(t testing.TB, tag string, image v1.Image) {
	config, err := image.ConfigFile()
	must(t, err)
	ref, err := name.NewTag(mirror + "/" + tag)
	must(t, err)
	must(t, remote.WriteIndex(ref, mutate.AppendManifests(empty.Index, mutate.IndexAddendum{Add: image, Platform: config.Platform()})))
}
