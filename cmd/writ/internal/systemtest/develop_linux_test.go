package systemtest

import (
	"testing"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

// developGuide is the page that starts its own cluster, and needs no kubectl.
const developGuide = "develop"

// TestWorkingDay follows the guide to development as an ordinary user. It is in the suite
// kube-node for that suite's images.
func TestWorkingDay(t *testing.T) {
	testenv.RequireSuite(t, "kube-node")
	testenv.RequireRoot(t)
	testenv.RequireProgram(t, "podman")
	parts := findShopParts(t)
	if !harness.EnterIsolatedNetwork(t) {
		return
	}

	r := newRootlessReader(t, parts)
	r.runCommand("export PATH="+harness.BinDir+":/usr/bin:/bin", "", "") // Debian's Python has Flask
	r.followText(readPage(t, developGuide))

	r.runCommand("id -un", "nobody\n", "")
	r.runCommand("find ~/.local/state -name 'PG_VERSION'", "", "")
}
