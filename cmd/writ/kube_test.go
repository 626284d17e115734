package main

import (
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

// TestApply runs the scripts of testdata/apply, which work on either target, and
// those of testdata/kube, which use --target kube, against Writ's own server. The
// scripts share the server, so each uses namespaces of its own. No sync controller runs:
// scripts use 'writ sync run'.
func TestApply(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()
	runApplyScripts(t, "writ", harness.StartWritServer(t, "--sync=false"))
}

// TestKube runs the same scripts against Kubernetes. With -short, it leaves testdata/apply to TestApply.
func TestKube(t *testing.T) {
	testenv.RequireSuite(t, "kube")
	kubeconfig := harness.StartKubernetes(t)
	harness.MustRunWrit(t, kubeconfig, "sync", "install", "--no-controller", "--yes")

	// The controller of such a script would also sync the Sources of the others.
	t.Run("alone", func(t *testing.T) {
		testscript.Run(t, harness.ConfigureScripts(t, "testdata/kubealone", map[string]string{"KUBECONFIG": kubeconfig, "TARGET": "kube"}))
	})
	runApplyScripts(t, "kube", kubeconfig)
}

// TestKubePluginPolicies has its own cluster, because its CRDs change the warnings of every plan.
func TestKubePluginPolicies(t *testing.T) {
	testenv.RequireSuite(t, "kube")
	testscript.Run(t, harness.ConfigureScripts(t, "testdata/kubeplugin", map[string]string{"KUBECONFIG": harness.StartKubernetes(t), "TARGET": "kube"}))
}

// TestKubeLibrary has its own cluster, because it defines the kinds of the Gateway API.
func TestKubeLibrary(t *testing.T) {
	testenv.RequireSuite(t, "kube")
	testscript.Run(t, harness.ConfigureScripts(t, "testdata/kubelibrary", map[string]string{"KUBECONFIG": harness.StartKubernetes(t), "TARGET": "kube"}))
}

// TestKubeScheduler runs kube-scheduler as a second scheduler of Writ's cluster.
func TestKubeScheduler(t *testing.T) {
	testenv.RequireSuite(t, "kube")
	scheduler := testenv.RequireInstalled(t, "control-plane/kube-scheduler")
	testscript.Run(t, harness.ConfigureScripts(t, "testdata/kubescheduler", map[string]string{"SCHEDULER": scheduler}))
}

func runApplyScripts(t *testing.T, target, kubeconfig string) {
	testServerBehaviours(t, kubeconfig)
	testFirstApplyRequests(t, kubeconfig)

	dirs := []string{"testdata/apply", "testdata/kube"}
	if target == "kube" && testing.Short() {
		dirs = dirs[1:]
	}
	for _, dir := range dirs {
		testscript.Run(t, harness.ConfigureScripts(t, dir, map[string]string{"KUBECONFIG": kubeconfig, "TARGET": target, "CNPG": testenv.LocateInstalled("cloudnative-pg")}))
	}
}
