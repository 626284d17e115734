package main

import (
	"os"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

// TestToolsSOPS runs the scripts of testdata/sops with the real sops, on both targets.
func TestToolsSOPS(t *testing.T) {
	testenv.RequireSuite(t, "tools")
	tools := testenv.RequireInstalled(t, "tools/bin")
	testenv.RequireKubectl(t)

	runScripts := func(t *testing.T, target, kubeconfig string) {
		testscript.Run(t, harness.ConfigureScripts(t, "testdata/sops", map[string]string{
			"KUBECONFIG": kubeconfig, "TARGET": target, "SOPS_DISABLE_VERSION_CHECK": "1", "PATH": harness.BinDir + ":" + tools + ":" + os.Getenv("PATH"),
		}))
	}
	t.Run("writ", func(t *testing.T) { runScripts(t, "writ", harness.StartWritServer(t, "--sync=false")) })
	t.Run("kube", func(t *testing.T) {
		kubeconfig := harness.StartKubernetes(t)
		harness.MustRunWrit(t, kubeconfig, "sync", "install", "--no-controller", "--yes")
		runScripts(t, "kube", kubeconfig)
	})
}
