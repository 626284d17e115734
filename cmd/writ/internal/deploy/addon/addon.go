// Package addon installs Writ's own components on Kubernetes, each as a release that is
// rendered from an embedded Jsonnet program.
package addon

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy"
	"github.com/writ-dev/writ/cmd/writ/internal/view/inspect"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/project"
)

// Addon is a component that Writ's own cluster has built in.
type Addon struct {
	// Name is the name of the release.
	Name string
	// Program is Jsonnet that imports 'settings.libsonnet'.
	Program []byte
	// OnWrit is the error for an attempt to install it in a Writ cluster.
	OnWrit diag.List
}

// Load renders and validates the manifests, with settings encoded as JSON. It needs no
// cluster.
func (a Addon) Load(ctx context.Context, namespace string, settings any) (*project.Result, error) {
	if problems := validation.IsDNS1123Label(namespace); len(problems) > 0 {
		return nil, terminal.Usagef("--namespace %q: %s", namespace, problems[0])
	}

	encoded, err := json.Marshal(settings)
	if err != nil {
		return nil, err
	}

	dir, err := os.MkdirTemp("", a.Name+"-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)

	// An add-on connects to what its users name later, such as their repositories.
	files := map[string][]byte{
		"main.jsonnet":       a.Program,
		"settings.libsonnet": encoded,
		render.ProjectFile:   fmt.Appendf(nil, "name: %s\nnamespace: %q\nkubernetes: {dependencies: skip}\n", a.Name, namespace),
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), text, 0o600); err != nil {
			return nil, err
		}
	}
	return project.Load(ctx, project.Config{Path: dir, Boundary: dir, Check: check.Options{Target: check.Kubernetes}})
}

// Connect opens the Kubernetes cluster that the flags select, and fills in an empty
// namespace. The caller closes the cluster.
func (a Addon) Connect(ctx context.Context, f deploy.Connector, namespace *string) (*deploy.Cluster, error) {
	f.DefaultTarget = check.Kubernetes
	c, err := f.ConnectToRelease(ctx, namespace, "")
	if err != nil {
		return nil, err
	}

	isWrit, err := inspect.IsWritServer(ctx, c.Direct)
	if err == nil && isWrit {
		err = a.OnWrit
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// Apply installs or upgrades the release that [Addon.Load] rendered. Its plan also shows warnings.
func Apply(ctx context.Context, c *deploy.Cluster, r *project.Result, o deploy.Options, warnings ...string) error {
	change, err := c.PlanEnvironment(ctx, r.Project, r.Environments[0], o.Options)
	if err != nil {
		return err
	}

	change.Plan.Warnings = append(change.Plan.Warnings, warnings...)
	return change.Apply(ctx, o)
}
