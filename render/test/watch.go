package test

import (
	"context"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/writ-dev/writ/internal/watch"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/render"
)

// Watch runs the tests, and again after each change to a source file of the module or to
// another file that they read. It passes each outcome to ran, and returns nil when ctx ends.
func Watch(ctx context.Context, o Options, ran func(*Report, error)) error {
	read := map[string]bool{}
	for ctx.Err() == nil {
		root, err := findModuleRoot(o.Path)
		if err != nil {
			return err
		}
		snapshot := watch.TakeSnapshot(watch.Options{Tree: root, Files: slices.Collect(maps.Keys(read))})

		report, err := Run(ctx, o)
		if ctx.Err() != nil {
			return nil
		}
		if report != nil {
			maps.Copy(read, report.reads)
			snapshot.Track(slices.Collect(maps.Keys(report.reads)))
		}

		ran(report, err)
		snapshot.Wait(ctx)
	}
	return nil
}

func findModuleRoot(path string) (string, error) {
	root, err := filepath.Abs(strings.TrimSuffix(path, "/..."))
	if err != nil {
		return "", err
	}
	if lang.IsTest(root) {
		root = filepath.Dir(root)
	}

	root, _ = render.ProjectRoot(root)
	root, _ = render.ModuleRoot(root)
	return root, nil
}
