package project_test

import (
	"context"
	"os"
	"sync/atomic"
	"testing"
	"testing/fstest"

	"github.com/writ-dev/writ/render/frontend"

	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/project"
)

// Discovery must evaluate a program to learn whether it embeds the manifest beside it.
func TestDiscoveryEvaluatesAProgramOnce(t *testing.T) {
	dir := t.TempDir()
	err := os.CopyFS(dir, fstest.MapFS{
		"app/app.cue":  {Data: []byte("package app\nmap: {apiVersion: \"v1\", kind: \"ConfigMap\", metadata: name: \"a\"}\n")},
		"other/b.yaml": {Data: []byte("{apiVersion: v1, kind: ConfigMap, metadata: {name: b}}\n")},
	})
	if err != nil {
		t.Fatal(err)
	}

	var evaluations atomic.Int32
	c := project.Config{Path: dir + "/...",
		Discover: true,
		Render: func(ctx context.Context, o render.Options) (*render.Bundle, error) {
			if o.Entry == "app" {
				evaluations.Add(1)
			}
			return frontend.Render(ctx, o)
		}}

	result, err := project.Load(t.Context(), c)
	if err != nil || len(result.Programs) != 2 {
		t.Fatalf("got %+v and %v, want two programs", result, err)
	}
	if got := evaluations.Load(); got != 1 {
		t.Errorf("the CUE package was evaluated %d times, want once", got)
	}
}
