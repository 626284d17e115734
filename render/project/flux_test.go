package project_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/rogpeppe/go-internal/txtar"

	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/project"
)

// TestToolsFluxAgrees compares each followed Kustomization with what Flux's own builder
// makes of it. WRIT_FLUX_REPOSITORY names another repository with one cluster to compare.
func TestToolsFluxAgrees(t *testing.T) {
	testenv.RequireSuite(t, "tools")
	tools := testenv.RequireInstalled(t, "tools/bin")
	t.Setenv("PATH", tools)
	repository, want := os.Getenv("WRIT_FLUX_REPOSITORY"), 0
	if repository == "" {
		archive, err := txtar.ParseFile("testdata/flux.txtar")
		if repository, want = t.TempDir(), 4; err != nil || txtar.Write(archive, repository) != nil {
			t.Fatal("unpack the repository:", err)
		}
	}
	r, err := project.Load(t.Context(), project.Config{
		Path: filepath.Join(repository, "..."), Mode: project.SkipChecks,
		Discover: true, Follow: &project.Follow{},
		OnError: func(_ string, errs diag.List) { t.Log(errs) },
	})
	if err != nil {
		t.Fatal(err)
	}
	kustomizations, objects := map[diag.Position]render.Document{}, map[string]json.RawMessage{}
	for _, p := range r.Programs {
		for _, d := range p.Bundle.Documents {
			if d.Object.Group() == "kustomize.toolkit.fluxcd.io" {
				kustomizations[d.Origin.Pos] = d
			}
			objects[fmt.Sprintf("*v1.%s %s/%s", d.Object.Kind(), d.Object.Namespace(), d.Object.Name())] = d.Object.JSON()
		}
	}
	compared := 0
	for _, p := range r.Programs {
		o := p.Target.Settings.Overrides
		if o == nil || kustomizations[o.Pos].Object.IsZero() {
			continue
		}
		var got []string
		for _, d := range p.Bundle.Documents {
			got = append(got, string(d.Origin.Value().AppendJSON(nil)))
		}
		slices.Sort(got)
		k := kustomizations[o.Pos].Object
		if diff := cmp.Diff(buildWithFlux(t, repository, k.JSON(), objects), got); diff != "" {
			t.Errorf("%s (-Flux +Writ):\n%s", k.Key(), diff)
		}
		compared++
	}
	if t.Logf("compared %d Kustomizations", compared); compared < max(want, 1) {
		t.Errorf("want at least %d", max(want, 1))
	}
}

// buildWithFlux returns the objects of a Kustomization as sorted, canonical JSON.
func buildWithFlux(t *testing.T, repository string, kustomization json.RawMessage, objects map[string]json.RawMessage) (built []string) {
	t.Helper()
	root := t.TempDir() // the builder writes to it
	if err := os.CopyFS(root, os.DirFS(repository)); err != nil {
		t.Fatal(err)
	}
	request, err := json.Marshal(struct {
		Root          string
		Kustomization json.RawMessage
		Objects       map[string]json.RawMessage
	}{root, kustomization, objects})
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "fluxbuild")
	cmd.Stdin = bytes.NewReader(request)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Errorf("fluxbuild: %v: %s", err, out)
		return nil
	}
	for line := range strings.Lines(string(out)) {
		if v, err := lang.ParseJSON("", []byte(line)); err == nil { // kustomize also prints warnings
			built = append(built, string(v.AppendJSON(nil)))
		}
	}
	slices.Sort(built)
	return built
}
