package fetch_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/source/fetch"
)

type cluster struct {
	api.Client
	crds []object.Object
}

func (c cluster) List(context.Context, api.Kind, api.ListOptions) (*api.List, error) {
	return &api.List{Items: c.crds}, nil
}

func TestSaveCRDsDropsConversionAndSurvivesAnEmptyList(t *testing.T) {
	crd, err := object.Parse([]byte(`{"apiVersion":"apiextensions.k8s.io/v1","kind":"CustomResourceDefinition","metadata":{"name":"a.example.com"},
		"spec":{"group":"example.com","conversion":{"webhook":{"clientConfig":{"caBundle":"Y2E="}}}}}`))
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if _, err := fetch.SaveCRDs(t.Context(), cluster{crds: []object.Object{crd}}, dir); err != nil {
		t.Fatal(err)
	}
	if _, err := fetch.SaveCRDs(t.Context(), cluster{}, dir); err == nil || !strings.Contains(err.Error(), "has no CRDs") {
		t.Errorf("empty list: got %v", err)
	}
	files, _ := filepath.Glob(filepath.Join(dir, "*", "*.yaml"))
	if len(files) != 1 {
		t.Fatalf("got files %v, want one", files)
	}
	if data, err := os.ReadFile(files[0]); err != nil || strings.Contains(string(data), "caBundle") {
		t.Errorf("got %s, %v", data, err)
	}
}
