package main

import (
	"os"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

func TestToolsRender(t *testing.T) {
	testenv.RequireSuite(t, "tools")
	tools := testenv.RequireInstalled(t, "tools/bin")
	testscript.Run(t, harness.ConfigureScripts(t, "testdata/tools", map[string]string{"TOOLS": tools, "PATH": harness.BinDir + ":" + tools + ":" + os.Getenv("PATH")}))
}

// TestToolsHelmAdoption follows the plan's advice for a release that helm installed, and for a chart's version.
func TestToolsHelmAdoption(t *testing.T) {
	testenv.RequireSuite(t, "tools")
	tools := testenv.RequireInstalled(t, "tools/bin")
	params := harness.ConfigureScripts(t, "", map[string]string{"KUBECONFIG": harness.StartWritServer(t), "PATH": harness.BinDir + ":" + tools + ":" + os.Getenv("PATH")})
	params.Files = []string{"testdata/helm_adoption.txtar", "testdata/helm_version.txtar"}
	testscript.Run(t, params)
}
