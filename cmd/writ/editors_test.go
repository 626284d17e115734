package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

// TestToolsEditors runs the real cue and jsonnet on vendored projects, Neovim with
// writ lsp, and VS Code's test client with writ debug.
func TestToolsEditors(t *testing.T) {
	testenv.RequireSuite(t, "tools")
	tools := testenv.RequireInstalled(t, "tools/bin")
	manual, err := filepath.Abs("../../docs/editors.md")
	if err != nil {
		t.Fatal(err)
	}
	testscript.Run(t, harness.ConfigureScripts(t, "testdata/editors", map[string]string{"TOOLS": tools, "MANUAL": manual, "NODE_PATH": filepath.Join(tools, "node_modules"), "PATH": harness.BinDir + ":" + tools + ":" + os.Getenv("PATH"), "CUE_REGISTRY": "none"}))
}
