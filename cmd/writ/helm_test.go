package main

import (
	"os"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
)

func TestToolsRender(t *testing.T) {
	tools := os.Getenv("WRIT_TOOLS")
	if tools == "" {
		t.Skip("set WRIT_TOOLS to a directory with helm and kustomize")
	}
	testscript.Run(t, scripts(t, "testdata/tools", map[string]string{"TOOLS": tools, "PATH": binDir + ":" + tools + ":" + os.Getenv("PATH")}))
}

// TestToolsHelmAdoption follows the plan's advice for a release that helm installed.
func TestToolsHelmAdoption(t *testing.T) {
	tools := os.Getenv("WRIT_TOOLS")
	if tools == "" {
		t.Skip("set WRIT_TOOLS to a directory with helm")
	}
	params := scripts(t, "", map[string]string{"KUBECONFIG": startWritServer(t), "PATH": binDir + ":" + tools + ":" + os.Getenv("PATH")})
	params.Files = []string{"testdata/helm_adoption.txtar"}
	testscript.Run(t, params)
}
