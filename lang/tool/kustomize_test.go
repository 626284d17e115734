package tool

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

func TestReferenceOutsideModule(t *testing.T) {
	for _, ref := range []string{"../outside", "/outside", `{\x\x\x/../../outside`, `a\b\c/../../outside`} {
		if filepath.Separator == '\\' && strings.Contains(ref, `\`) {
			continue // they are separators there
		}
		fsys := fstest.MapFS{"kustomization.yaml": {Data: []byte("resources: ['" + ref + "']")}}
		_, err := BuildKustomization(t.Context(), lang.NewReader(lang.Program{FS: fsys}), ".")
		if got := diag.From(err); len(got) != 1 || got[0].Code != "LANG002" {
			t.Errorf("%s: got %v, want LANG002", ref, err)
		}
	}
}

// TestBuildWithoutFilterReadsNoDisk gives kustomize references that the filter never saw.
func TestBuildWithoutFilterReadsNoDisk(t *testing.T) {
	const base = "configMapGenerator: [{name: a, literals: [key=MARKER]}]"

	outside := t.TempDir()
	if err := os.WriteFile(filepath.Join(outside, "kustomization.yaml"), []byte(base), 0o600); err != nil {
		t.Fatal(err)
	}

	build := func(ref string) (string, error) {
		files := memoryFiles{}
		files.add("my base/kustomization.yaml", []byte(base))
		files.add("app/kustomization.yaml", []byte("resources: ['"+ref+"']"))

		out, err := kustomizeRun{files: files, dir: "app", isUnrestricted: true}.build()
		return string(out), err
	}

	if out, err := build("../my base"); err != nil || !strings.Contains(out, "MARKER") {
		t.Fatalf("base inside: got %q, %v", out, err)
	}
	if out, err := build(strings.Repeat("../", 20) + outside[1:]); err == nil {
		t.Errorf("base outside: got %q, want an error", out)
	}
}

// TestSchemaEndsWithItsBuild checks that one kustomization's OpenAPI schema does not change
// how the next one merges lists.
func TestSchemaEndsWithItsBuild(t *testing.T) {
	const kustomization = `resources: [../base]
patches: [{patch: '{apiVersion: example.com/v1, kind: Pool, metadata: {name: a}, members: [{name: b}]}'}]
`
	fsys := fstest.MapFS{
		"base/kustomization.yaml":  {Data: []byte("resources: [pool.yaml]")},
		"base/pool.yaml":           {Data: []byte("{apiVersion: example.com/v1, kind: Pool, metadata: {name: a}, members: [{name: a}]}")},
		"plain/kustomization.yaml": {Data: []byte(kustomization)},
		"typed/kustomization.yaml": {Data: []byte(kustomization + "openapi: {path: schema.json}")},
		"typed/schema.json": {Data: []byte(`{"definitions": {"Pool": {"type": "object",
			"x-kubernetes-group-version-kind": [{"group": "example.com", "version": "v1", "kind": "Pool"}],
			"properties": {"members": {"type": "array", "items": {"type": "object"},
				"x-kubernetes-patch-merge-key": "name", "x-kubernetes-patch-strategy": "merge"}}}}}`)},
	}

	for _, c := range []struct {
		dir     string
		members int
	}{{"plain", 1}, {"typed", 2}, {"plain", 1}} {
		documents, err := BuildKustomization(t.Context(), lang.NewReader(lang.Program{FS: fsys}), c.dir)
		if err != nil {
			t.Fatal(err)
		}
		if got := len(documents[0].Get("members").Items); got != c.members {
			t.Errorf("%s: got %d members, want %d", c.dir, got, c.members)
		}
	}
}

func TestManagedByLabelIsStable(t *testing.T) {
	fsys := fstest.MapFS{"kustomization.yaml": {Data: []byte("buildMetadata: [managedByLabel]\nconfigMapGenerator: [{name: a}]")}}

	documents, err := BuildKustomization(t.Context(), lang.NewReader(lang.Program{FS: fsys}), ".")
	if err != nil {
		t.Fatal(err)
	}
	if got := documents[0].Get("metadata", "labels", "app.kubernetes.io/managed-by").Text; got != "kustomize-v5" {
		t.Errorf("got the label %q", got)
	}
}
