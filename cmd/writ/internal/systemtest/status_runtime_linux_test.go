package systemtest

import (
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/nodeagent/runtime/containerd/containerdtest"
)

func TestContainerdOutageInStatus(t *testing.T) {
	testenv.RequireSuite(t, "system")
	d := containerdtest.Start(t)
	params := harness.ConfigureScripts(t, "testdata/status/containerd", map[string]string{
		"RUNTIME": "--runtime containerd --containerd-socket " + d.Socket + " --cgroup-parent " + d.CgroupParent, "XDG_STATE_HOME": d.Dir,
	})
	params.Cmds["killdaemon"] = func(*testscript.TestScript, bool, []string) { d.Kill() }
	params.Cmds["restartdaemon"] = func(*testscript.TestScript, bool, []string) { d.Restart() }
	testscript.Run(t, params)
}
