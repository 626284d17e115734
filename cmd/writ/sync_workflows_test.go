package main

import (
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
)

// TestKubeSyncWorkflows has a cluster of its own, because its controller would also
// sync the Sources of other scripts.
func TestKubeSyncWorkflows(t *testing.T) {
	t.Parallel()
	kubeconfig := startKubernetes(t)
	mustRunWrit(t, kubeconfig, "sync", "install", "--image", "writ:test", "--yes", "--no-wait")
	testscript.Run(t, scripts(t, "testdata/kubesync", map[string]string{"KUBECONFIG": kubeconfig, "TARGET": "kube"}))
}
