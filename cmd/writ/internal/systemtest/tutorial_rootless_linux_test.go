package systemtest

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

// podmanSettings lets build steps use the test's network, because an ordinary user of the
// machine may lack the device that slirp4netns needs.
const podmanSettings = `[containers]
netns = "host"
`

// TestTutorialWithRootlessPodman follows the tutorial up to its first visit, as an ordinary
// user with an empty home directory. Writ must find Podman by itself.
func TestTutorialWithRootlessPodman(t *testing.T) {
	testenv.RequireSuite(t, "builders")
	testenv.RequireRoot(t)
	testenv.RequireProgram(t, "podman")
	parts := findShopParts(t)
	t.Parallel()
	if !harness.EnterIsolatedNetwork(t) {
		return
	}

	r := newRootlessReader(t, parts)
	localSteps, _, _ := strings.Cut(readPage(t, "tutorial"), "\n## 4. ")
	r.followText(localSteps)

	r.runCommand("id -un", "nobody\n", "")
	r.runCommand("curl -sS http://demo.localhost:8080", "Visit 2\n", "")
	r.runCommand("cat ~/output*", "...\nbuild demo/web with podman...\n...\n", "")
	r.stopCommands()
}

// newRootlessReader serves the tutorial's images, and returns a reader who is an ordinary user with Podman.
func newRootlessReader(t testing.TB, parts string) *reader {
	startShopServices(t, parts)
	pushStandIns(t, parts, tutorialImages)
	grantSubordinateIDs(t)

	r := newReader(t)
	harness.WriteFile(t, filepath.Join(r.home, ".config/containers/registries.conf"), buildahRegistries)
	harness.WriteFile(t, filepath.Join(r.home, ".config/containers/containers.conf"), podmanSettings)
	r.becomeUser(nobody)
	r.runCommand("export DOCKER_HOST=unix://$HOME/absent XDG_RUNTIME_DIR="+createPodmanRuntimeDir(t, nobody), "", "")
	return r
}
