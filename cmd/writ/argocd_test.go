package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/gittest"
)

// TestArgoCDPlugin runs the example's command with the variables that Argo CD sets.
func TestArgoCDPlugin(t *testing.T) {
	var plugin struct {
		Spec struct {
			Generate struct{ Command, Args []string }
		}
	}
	text, err := os.ReadFile("../../examples/argocd/plugin.yaml")
	if err != nil || yaml.Unmarshal(text, &plugin) != nil {
		t.Fatalf("read the plugin: %v", err)
	}
	repository := gittest.New(t, "app")
	repository.Commit(map[string]string{
		"writ.yaml":    "{name: app, kubernetes: {dependencies: enforce}, environments: {dev: {}, prod: {}}}",
		"main.jsonnet": "local writ = import 'writ.libsonnet'; [writ.blueprint.redis(), writ.app('web', {image: 'web:1', dependencies: {db: {class: 'redis'}}})]",
	})
	generate := func(application string) string {
		g := plugin.Spec.Generate
		cmd := exec.CommandContext(t.Context(), g.Command[0], append(g.Command[1:], g.Args...)...)
		cmd.Dir, cmd.Stderr = repository.Dir, t.Output()
		cmd.Env = []string{"PATH=" + harness.BinDir + string(filepath.ListSeparator) + os.Getenv("PATH"), "HOME=" + t.TempDir(),
			"WRIT_SEED=" + strings.Repeat("s", 32), "ARGOCD_APP_NAME=" + application, "ARGOCD_APP_NAMESPACE=team", "ARGOCD_ENV_WRIT_ENV=prod"}
		out, err := cmd.Output()
		if err != nil {
			t.Fatal(err)
		}
		return string(out)
	}
	first := generate("a")
	if !strings.Contains(first, "writ.dev/release: app-prod") || strings.Contains(first, "apiVersion: writ.dev") {
		t.Errorf("want policies and none of Writ's kinds, got:\n%s", first)
	}
	if !strings.Contains(first, "namespace: team") || strings.Contains(first, "namespace: default") {
		t.Errorf("want the Application's namespace, got:\n%s", first)
	}
	if generate("a") != first || generate("b") == first {
		t.Error("passwords must be stable for an Application, and differ for another")
	}
}
