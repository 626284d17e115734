package systemtest

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/nodeagent/runtime/containerd/containerdtest"
)

// TestRuntimeScripts gives each script a private containerd. $RUNTIME holds its
// flags, and "nopods" waits until nothing of a pod is left on it.
func TestRuntimeScripts(t *testing.T) {
	testenv.RequireSuite(t, "system")
	files, err := filepath.Glob("testdata/runtime/*.txtar")
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			d := containerdtest.Start(t)
			params := harness.ConfigureScripts(t, "", map[string]string{
				"RUNTIME": "--runtime containerd --containerd-socket " + d.Socket + " --cgroup-parent " + d.CgroupParent, "XDG_STATE_HOME": d.Dir,
			})
			params.Files = []string{file}
			params.Cmds["nopods"] = func(ts *testscript.TestScript, _ bool, _ []string) {
				for deadline := time.Now().Add(time.Minute); len(d.Leftovers()) > 0; time.Sleep(50 * time.Millisecond) {
					if time.Now().After(deadline) {
						ts.Fatalf("left over: %q", d.Leftovers())
					}
				}
			}
			testscript.Run(t, params)
		})
	}
}
