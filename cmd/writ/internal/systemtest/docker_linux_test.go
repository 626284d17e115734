package systemtest

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

const (
	dockerPrograms = "/run/docker-programs"
	dockerGroup    = 4242
)

// dockerSettings takes a directory, and whether images are stored in containerd. The engine
// leaves the network alone, and the group 4242 may use its socket.
const dockerSettings = `{
	"hosts": ["unix://%[1]s/socket"], "group": "4242",
	"data-root": "%[1]s/data", "exec-root": "%[1]s/run", "pidfile": "%[1]s/pid",
	"bridge": "none", "iptables": false, "ip-forward": false, "log-level": "warn",
	"features": {"containerd-snapshotter": %[2]t}
}`

// TestDockerEngine builds with a real Docker engine and each of its image stores, as an
// ordinary user in the engine's group.
func TestDockerEngine(t *testing.T) {
	testenv.RequireSuite(t, "builders")
	testenv.RequireRoot(t)
	testenv.RequireProgram(t, "runc")
	testenv.RequireProgram(t, "busybox")
	installed := testenv.RequireInstalled(t, "docker")
	parts := findShopParts(t)
	t.Parallel()
	if _, inside := enterConfinement(t); !inside {
		return
	}

	startOutside(t)
	startRegistry(t, parts)

	path := prepareDocker(t, installed)

	for _, store := range []string{"classic", "containerd"} {
		t.Run(store, func(t *testing.T) {
			socket, _ := startDocker(t, path, store)
			params := harness.ConfigureScripts(t, "", map[string]string{
				"PATH":                  path,
				"DOCKER_HOST":           socket,
				"DOCKER_PROGRAMS":       dockerPrograms,
				"STORE":                 store,
				"REGISTRY":              mirror,
				"WRIT_REGISTRY_MIRRORS": "*=" + mirror,
				"RUN":                   "setpriv --groups=4242 --reuid=65534 --regid=65534",
			})
			params.Files = []string{"testdata/builders/docker.txtar"}
			testscript.Run(t, params)
		})
	}
}

// prepareDocker makes Docker's programs usable in the test's confinement, and returns a $PATH with them.
func prepareDocker(t testing.TB, installed string) (path string) {
	// The checkout may be closed to other users. /run belongs to this test.
	must(t, os.Mkdir(dockerPrograms, 0o755))
	bindMount(t, installed, dockerPrograms)
	path = fmt.Sprintf("%s:%[2]s/bin:%[2]s/sbin:%s", harness.BinDir, dockerPrograms, os.Getenv("PATH"))

	// A user's pods may mount proc and sysfs only while a mount without covered parts exists.
	for _, kind := range []string{"proc", "sysfs"} {
		target := filepath.Join("/run", kind)
		must(t, os.Mkdir(target, 0o755))
		must(t, unix.Mount(kind, target, kind, 0, ""))
	}
	return path
}

// startDocker starts an engine with the classic or the containerd store.
func startDocker(t testing.TB, path, store string, flags ...string) (socket string, pid int) {
	dir := filepath.Join("/var/lib", "docker-"+store)
	harness.WriteFile(t, filepath.Join(dir, "daemon.json"), fmt.Sprintf(dockerSettings, dir, store == "containerd"))
	pid, _ = harness.StartProgram(t, dir, "env", append([]string{"PATH=" + path, "dockerd", "--config-file=daemon.json"}, flags...)...)
	return "unix://" + dir + "/socket", pid
}
