package recommend

import (
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/writ-dev/writ/internal/testenv"
)

func TestToolsActionlint(t *testing.T) {
	testenv.RequireSuite(t, "tools")
	tools := testenv.RequireInstalled(t, "tools/bin")
	if out, err := exec.Command(filepath.Join(tools, "actionlint"), "../../../../../examples/sizing/github.yaml").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}
