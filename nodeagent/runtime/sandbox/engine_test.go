//go:build linux

package sandbox

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/nodeagent/image"
	"github.com/writ-dev/writ/nodeagent/runtime"
	"github.com/writ-dev/writ/nodeagent/runtime/internal/registrytest"
	"github.com/writ-dev/writ/nodeagent/runtime/internal/runtimetest"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestEngineContract(t *testing.T) {
	store, err := probeStore()
	check(t, err)
	img := probeImage(t, store, v1.Config{StopSignal: "SIGQUIT"}, layer(t, entry{name: "owned/", owner: 999, mode: 0o700}, entry{name: "owned/a", owner: 999}))
	ref, secret := registrytest.Serve(t, img)
	ids, err := readIDMaps("/proc/self")
	check(t, err)
	runtimetest.RunEngine(t, func(t *testing.T) runtimetest.EngineFixture {
		_, err := store.Prune(image.PruneOptions{})
		check(t, err)
		return runtimetest.EngineFixture{
			Runtime: openRuntime(t), Image: probe64, Users: mapped(ids.users, 1234),
			RemoteImage: ref,
			Secret:      secret,
		}
	})
}

func TestManyAndRepeatedLayers(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	testenv.RequirePods(t)
	store, err := probeStore()
	check(t, err)
	var layers [][]byte
	for i := range 130 {
		layers = append(layers, layer(t, entry{name: "n", data: fmt.Sprint(i % 100)}))
	}
	loadImage(t, store, "test/many:v1", "", layers...)
	if got := runImage(t, "test/many:v1", "read:/n"); got != "29\n" {
		t.Errorf("got %q, want the top layer's 29", got)
	}
}

func openPod(t *testing.T) *Runtime {
	r := openRuntime(t)
	t.Cleanup(func() { check(t, r.Close()) })
	_, err := r.CreateSandbox(t.Context(), runtime.SandboxConfig{ID: "p"})
	check(t, err)
	return r
}

// TestHostIsUnchanged: memory volumes are not mounted on the host, and a host
// file used as a stream, as /dev/null often is, keeps its owner.
func TestHostIsUnchanged(t *testing.T) {
	r := openPod(t)
	_, err := r.CreateMemoryVolume(t.Context(), "p", "v", 0)
	check(t, err)
	if mounts, err := os.ReadFile("/proc/self/mountinfo"); err != nil || strings.Contains(string(mounts), r.dir) {
		t.Errorf("host mounts: %v\n%s", err, mounts)
	}
	if UserRemedy() != "" {
		return
	}
	out, err := os.Create(filepath.Join(t.TempDir(), "out"))
	check(t, err)
	defer out.Close()
	user := int64(1234)
	check(t, r.StartContainer(t.Context(), runtime.ContainerConfig{ID: "c", SandboxID: "p", Image: probe64, User: &user, Stdout: out}))
	var stat unix.Stat_t
	if err := unix.Stat(out.Name(), &stat); err != nil || stat.Uid != 0 {
		t.Errorf("owner %d, %v", stat.Uid, err)
	}
}

func TestAppArmorProfile(t *testing.T) {
	if got, err := AppArmorProfile("/opt/my tools/writ"); err != nil || !strings.Contains(got, `profile writ "/opt/my tools/writ" flags=(unconfined) {`) {
		t.Errorf("got %q, %v", got, err)
	}
	for _, path := range []string{"writ", "/opt/*/writ", "/tmp/go-build1/exe/writ"} {
		if _, err := AppArmorProfile(path); err == nil {
			t.Errorf("%s was accepted", path)
		}
	}
}
