package systemtest

import (
	"io"
	"log"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/registry"

	"github.com/writ-dev/writ/internal/testenv"
)

// platformGuide is the page that needs cue, jb and a registry instead of a cluster.
const platformGuide = "platform"

// TestToolsPlatformGuide follows the guide with a registry on loopback, and with a directory
// in place of the Git server.
func TestToolsPlatformGuide(t *testing.T) {
	testenv.RequireSuite(t, "tools")
	tools := testenv.RequireInstalled(t, "tools/bin")

	server := httptest.NewServer(registry.New(registry.Logger(log.New(io.Discard, "", 0))))
	defer server.Close()

	r := newReader(t)
	r.runCommand("export PATH=$PATH:"+tools+" GIT_ALLOW_PROTOCOL=file", "", "")
	r.runCommand("git config --global url.$HOME/platform-jsonnet.insteadOf https://git.example.com/platform/lib.git", "", "")

	page := readPage(t, platformGuide)
	if rest := markedBlock.ReplaceAllString(page, ""); strings.Contains(rest, "```console") {
		t.Error("a console block has no <!-- run --> comment")
	}
	r.followText(strings.ReplaceAll(page, "modules.example.com", server.Listener.Addr().String()))
}
