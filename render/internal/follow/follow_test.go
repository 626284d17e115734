package follow

import (
	"context"
	"slices"
	"testing"
	"testing/fstest"

	"github.com/writ-dev/writ/render/frontend"

	"github.com/writ-dev/writ/render"
)

func TestReadListsWhatBuildsShow(t *testing.T) {
	files := fstest.MapFS{
		"set.yaml": {Data: []byte(`apiVersion: argoproj.io/v1alpha1
kind: ApplicationSet
metadata: {name: all}
spec:
  generators: [{git: {repoURL: "https://git.example/repo", files: [{path: envs/*}]}}]
  template:
    metadata: {name: "{{app}}"}
    spec: {source: {repoURL: "https://git.example/repo", path: "{{app}}"}}
`)},
		"envs/all.yaml":              {Data: []byte("[{app: web}, {app: plugin}]")},
		"web/.argocd-source.yaml":    {Data: []byte("directory: {recurse: true}")},
		"web/deep/a.yaml":            {Data: []byte("{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}")},
		"plugin/.argocd-source.yaml": {Data: []byte("plugin: {name: own}")},
	}
	r, err := Run(t.Context(), []render.Target{{Entry: "set.yaml"}}, Options{
		FS: files, Dir: ".", Prefix: ".",
		Remotes: func() []string { return []string{"https://git.example/repo"} },
		Render: func(ctx context.Context, t render.Target) (*render.Bundle, error) {
			return frontend.Render(ctx, t.Options(files, ".", nil))
		},
	})
	if err != nil {
		t.Fatal(err)
	}

	if want := []string{"envs/all.yaml", "web/.argocd-source.yaml"}; !slices.Equal(r.Read, want) {
		t.Errorf("got %v, want %v; errors: %v", r.Read, want, r.Errors)
	}
}
