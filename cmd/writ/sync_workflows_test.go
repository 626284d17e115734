package main

import (
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

// TestKubeSyncWorkflows has a cluster of its own, because its controller would also
// sync the Sources of other scripts.
func TestKubeSyncWorkflows(t *testing.T) {
	testenv.RequireSuite(t, "kube")
	t.Parallel()
	kubeconfig := harness.StartKubernetes(t)
	harness.MustRunWrit(t, kubeconfig, "sync", "install", "--image", "writ:test", "--yes", "--no-wait")
	testscript.Run(t, harness.ConfigureScripts(t, "testdata/kubesync", map[string]string{"KUBECONFIG": kubeconfig, "TARGET": "kube"}))
}
