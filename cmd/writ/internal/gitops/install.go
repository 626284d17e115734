package gitops

import (
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy"
	"github.com/writ-dev/writ/cmd/writ/internal/terminal"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/project"
)

//go:embed install.jsonnet
var installProgram []byte

// Installation holds the settings of install.jsonnet.
type Installation struct {
	Namespace string `json:"namespace"`
	// Image is the controller's image. If it is empty, no controller is installed.
	Image    string `json:"image"`
	Replicas uint16 `json:"replicas"`
	// ServerAliases are as in LoopOptions.
	ServerAliases []string     `json:"serverAliases,omitempty"`
	Restrictions  Restrictions `json:"-"`
}

// Load renders and validates the manifests. It needs no cluster.
func (i Installation) Load(ctx context.Context) (*project.Result, error) {
	if problems := validation.IsDNS1123Label(i.Namespace); len(problems) > 0 {
		return nil, terminal.Usagef("--namespace %q: %s", i.Namespace, problems[0])
	}
	settings, err := json.Marshal(struct {
		Installation
		Schema *crdSchema `json:"schema"`
		Flags  []string   `json:"flags,omitempty"`
	}{i, buildSchema(reflect.TypeFor[api.Source]()), i.Restrictions.formatFlags()})
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "writ-sync-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	for name, text := range map[string][]byte{
		"main.jsonnet": installProgram, "settings.libsonnet": settings,
		render.ProjectFile: fmt.Appendf(nil, "name: writ-sync\nnamespace: %q\n", i.Namespace),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), text, 0o600); err != nil {
			return nil, err
		}
	}
	return project.Load(ctx, project.Config{Path: dir, Boundary: dir, Check: check.Options{Target: check.Kubernetes}})
}

// Apply installs or upgrades the release writ-sync.
func (i Installation) Apply(ctx context.Context, f deploy.Connector, o deploy.Options) error {
	f.Target = string(apply.Kube)
	c, err := f.ConnectToRelease(ctx, &i.Namespace, "")
	if err != nil {
		return err
	}
	defer c.Close()
	if target, err := detectTarget(ctx, c.Direct); err != nil {
		return err
	} else if target.ServesWritKinds() {
		return diag.List{{Code: "SYNC", Message: "this is a Writ cluster, which has sync built in", Hint: "run 'writ sync add', or select a Kubernetes cluster with --context"}}
	}
	if len(i.ServerAliases) == 0 {
		i.ServerAliases = []string{c.Direct.URL()}
	}
	r, err := i.Load(ctx)
	if err != nil {
		return err
	}
	change, err := c.PlanEnvironment(ctx, r.Project, r.Environments[0], o.Options)
	if err != nil {
		return err
	}
	return change.Apply(ctx, o)
}

// crdSchema is the part of OpenAPI that describes a Source. A CRD allows no references.
type crdSchema struct {
	Type        string                `json:"type"`
	Format      string                `json:"format,omitempty"`
	Description string                `json:"description,omitempty"`
	Required    []string              `json:"required,omitempty"`
	Properties  map[string]*crdSchema `json:"properties,omitempty"`
	Items       *crdSchema            `json:"items,omitempty"`
	Values      *crdSchema            `json:"additionalProperties,omitempty"`
}

func buildSchema(t reflect.Type) *crdSchema {
	if t == reflect.TypeFor[metav1.Time]() {
		return &crdSchema{Type: "string", Format: "date-time"}
	}
	switch t.Kind() {
	case reflect.Pointer:
		return buildSchema(t.Elem())
	case reflect.String:
		return &crdSchema{Type: "string"}
	case reflect.Bool:
		return &crdSchema{Type: "boolean"}
	case reflect.Int32, reflect.Int64:
		return &crdSchema{Type: "integer", Format: t.Kind().String()}
	case reflect.Slice:
		return &crdSchema{Type: "array", Items: buildSchema(t.Elem())}
	case reflect.Map:
		return &crdSchema{Type: "object", Values: buildSchema(t.Elem())}
	}
	docs := api.Docs(t)
	s := &crdSchema{Type: "object", Description: docs[""], Properties: map[string]*crdSchema{}}
	for f := range t.Fields() {
		if f.Anonymous { // Kubernetes adds apiVersion, kind and metadata
			continue
		}
		name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		field := buildSchema(f.Type)
		field.Description = cmp.Or(docs[name], field.Description)
		s.Properties[name] = field
		if options == "" {
			s.Required = append(s.Required, name)
		}
	}
	return s
}
