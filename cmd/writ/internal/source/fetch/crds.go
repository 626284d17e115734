package fetch

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/project"
)

// SaveCRDs writes a file for each CRD below dir, and removes those of an earlier run
// that the cluster no longer has. If the CRDs cannot be listed, dir is not touched.
func SaveCRDs(ctx context.Context, c api.Client, dir string) (render.Written, error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return render.Written{}, err
	}
	if len(entries) > 0 && !project.HasSavedCRDs(dir) {
		return render.Written{}, fmt.Errorf("%s has files that this command did not write: pass a new or empty directory to --out", dir)
	}
	list, err := c.List(ctx, api.Definition, api.ListOptions{})
	switch {
	case apierrors.IsForbidden(err):
		return render.Written{}, fmt.Errorf("list CRDs: %w; ask for the right to list customresourcedefinitions", err)
	case err != nil:
		return render.Written{}, fmt.Errorf("list CRDs: %w", err)
	case len(list.Items) == 0:
		return render.Written{}, errors.New("the cluster has no CRDs, so nothing was written or removed: check --kubeconfig and --context")
	}
	documents := make([]render.Document, len(list.Items))
	for i, crd := range list.Items {
		if documents[i].Object, err = reduceCRD(crd); err != nil {
			return render.Written{}, fmt.Errorf("read CRD %s: %w", crd.Name(), err)
		}
	}
	abs, err := filepath.Abs(dir)
	if err != nil {
		return render.Written{}, err
	}
	return render.WriteDir(dir, render.Output{Project: abs, Environment: project.SavedCRDsMark}, documents)
}

// reduceCRD keeps what validation needs, which is the same in every cluster.
func reduceCRD(crd object.Object) (object.Object, error) {
	spec, _ := crd.Tree()["spec"].(map[string]any)
	delete(spec, "conversion")
	versions, _ := spec["versions"].([]any)
	for _, v := range versions {
		version, _ := v.(map[string]any)
		delete(version, "additionalPrinterColumns")
		schema, _ := version["schema"].(map[string]any)
		dropDescriptions(schema["openAPIV3Schema"])
	}
	return object.FromTree(map[string]any{"apiVersion": crd.APIVersion(), "kind": crd.Kind(), "metadata": map[string]any{"name": crd.Name()}, "spec": spec})
}

// dropDescriptions leaves properties and defaults that are named description.
func dropDescriptions(schema any) {
	s, ok := schema.(map[string]any)
	if !ok {
		return
	}
	delete(s, "description")
	properties, _ := s["properties"].(map[string]any)
	for _, p := range properties {
		dropDescriptions(p)
	}
	dropDescriptions(s["items"])
	dropDescriptions(s["additionalProperties"])
}
