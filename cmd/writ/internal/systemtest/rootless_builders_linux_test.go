package systemtest

import (
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/vishvananda/netlink"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

// nobody is the ID of the ordinary user whom the tests act as.
const nobody = 65534

// TestRootlessBuilders runs writ up --watch as an ordinary user, with the real Podman and
// Buildah. It needs root to give that user subordinate IDs.
func TestRootlessBuilders(t *testing.T) {
	testenv.RequireSuite(t, "builders")
	t.Parallel()
	testenv.RequireRoot(t)
	for _, program := range []string{"podman", "buildah", "newuidmap", "busybox"} {
		testenv.RequireProgram(t, program)
	}
	if !harness.EnterIsolatedNetwork(t) {
		return
	}

	loopback, err := netlink.LinkByName("lo")
	must(t, err)
	must(t, netlink.LinkSetUp(loopback))

	grantSubordinateIDs(t)

	for _, builder := range []string{"podman", "buildah"} {
		t.Run(builder, func(t *testing.T) {
			params := harness.ConfigureScripts(t, "", map[string]string{
				"WRIT_BUILDER":    builder,
				"RUN":             "setpriv --clear-groups --reuid=65534 --regid=65534",
				"XDG_RUNTIME_DIR": createPodmanRuntimeDir(t, nobody),
				"STORAGE_DRIVER":  "vfs", // works on any file system
			})
			params.Files = []string{"testdata/builders/rootless.txtar"}
			testscript.Run(t, params)
		})
	}
}

// grantSubordinateIDs gives nobody a range of IDs, in the test's own mount namespace.
func grantSubordinateIDs(t testing.TB) {
	ranges := filepath.Join(harness.CreateReadableDir(t), "ranges")
	harness.WriteFile(t, ranges, "nobody:300000:65536\n")
	bindMount(t, ranges, "/etc/subuid")
	bindMount(t, ranges, "/etc/subgid")
}

// createPodmanRuntimeDir returns an XDG_RUNTIME_DIR for a user. The test's clean-up ends the
// process with which Podman keeps its user namespace between commands.
func createPodmanRuntimeDir(t testing.TB, uid int) string {
	dir := harness.CreateReadableDir(t)
	must(t, os.Chown(dir, uid, uid))
	must(t, os.Chmod(dir, 0o700))

	t.Cleanup(func() {
		text, _ := os.ReadFile(filepath.Join(dir, "libpod", "tmp", "pause.pid"))
		if pid, err := strconv.Atoi(string(text)); err == nil && pid > 1 {
			_ = syscall.Kill(pid, syscall.SIGKILL)
		}
	})
	return dir
}
