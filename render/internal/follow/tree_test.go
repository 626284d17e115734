package follow

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/writ-dev/writ/render/frontend"

	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

const repositoryURL = "https://git.example/repo"

// formatApplication returns an Application with a source for each list of fields.
func formatApplication(name string, sources ...string) string {
	text := "apiVersion: argoproj.io/v1alpha1\nkind: Application\nmetadata: {name: " + name + "}\n" +
		"spec:\n  destination: {namespace: shop}\n  sources:\n"
	for _, fields := range sources {
		text += fmt.Sprintf("  - {repoURL: %q, %s}\n", repositoryURL, fields)
	}
	return text
}

func formatKustomization(name, fields string) string {
	return fmt.Sprintf("---\napiVersion: kustomize.toolkit.fluxcd.io/v1\nkind: Kustomization\nmetadata: {name: %s, namespace: flux-system}\n"+
		"spec: {sourceRef: {kind: GitRepository, name: flux-system}, %s}\n", name, fields)
}

// followRoot follows root.yaml in a small repository. It reads kustomizations as plain
// directories, so that it needs no tool.
func followRoot(t *testing.T, root string) *Result {
	const configMap = "{apiVersion: v1, kind: ConfigMap, metadata: {name: %s, namespace: shop}}"

	files := fstest.MapFS{}
	for name, text := range map[string]string{
		"root.yaml":        root,
		"web/a.yaml":       fmt.Sprintf(configMap, "a"),
		"web/deep/b.yaml":  fmt.Sprintf(configMap, "b"),
		"other/a.yaml":     fmt.Sprintf(configMap, "a"),
		"db/c.yaml":        fmt.Sprintf(configMap, "c"),
		"marked/d.yaml":    "# " + skipMarker + "\n" + fmt.Sprintf(configMap, "d"),
		"apps/child.yaml":  formatApplication("child", "path: web"),
		"code/app.jsonnet": "function(name) {apiVersion: 'v1', kind: 'ConfigMap', metadata: {name: name}}",
	} {
		files[name] = &fstest.MapFile{Data: []byte(text)}
	}

	result, err := Run(t.Context(), []render.Target{{Entry: "root.yaml"}}, Options{
		FS: files, Dir: ".", Prefix: ".",
		Remotes:   func() []string { return []string{repositoryURL} },
		IsIgnored: func(string) bool { return false },
		Render: func(ctx context.Context, target render.Target) (*render.Bundle, error) {
			if render.Language(target.Settings.Language) == render.Kustomize {
				target = render.Target{Entry: target.Entry}
			}
			return frontend.Render(ctx, target.Options(files, ".", nil))
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	return result
}

func TestApplicationsSelectDocuments(t *testing.T) {
	for name, c := range map[string]struct {
		sources []string
		want    []string
	}{
		"directory":         {[]string{"path: web"}, []string{"web/a.yaml shop/a"}},
		"recurse":           {[]string{"path: web, directory: {recurse: true}"}, []string{"web/a.yaml shop/a", "web/deep/b.yaml shop/b"}},
		"include":           {[]string{"path: web, directory: {recurse: true, include: deep/*}"}, []string{"web/deep/b.yaml shop/b"}},
		"exclude":           {[]string{"path: web, directory: {recurse: true, exclude: deep/*}"}, []string{"web/a.yaml shop/a"}},
		"later source wins": {[]string{"path: web", "path: other"}, []string{"other/a.yaml shop/a"}},
		"app of apps":       {[]string{"path: apps"}, []string{"apps/child.yaml shop/child", "web/a.yaml shop/a"}},
		"build environment": {
			[]string{"path: code, directory: {jsonnet: {tlas: [{name: name, value: $ARGOCD_APP_NAME}]}}"},
			[]string{"code/app.jsonnet shop/root"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			result := followRoot(t, formatApplication("root", c.sources...))

			var got []string
			for _, b := range result.Builds {
				for _, d := range b.Bundle.Documents {
					got = append(got, d.Origin.Pos.File+" "+d.Object.Namespace()+"/"+d.Object.Name())
				}
			}
			slices.Sort(got)

			if !slices.Equal(got, c.want) || len(result.Errors) > 0 {
				t.Errorf("got %q and errors %v, want %q", got, result.Errors, c.want)
			}
		})
	}
}

func TestEntryPointsAreNotSkippedSilently(t *testing.T) {
	database := formatKustomization("database", "path: db")

	for name, c := range map[string]struct{ root, wantError, wantWarning string }{
		"no source":        {root: formatApplication("root"), wantWarning: "neither source nor sources"},
		"plugin":           {root: formatApplication("root", "path: web, plugin: {name: own}"), wantWarning: "its plugin is not run"},
		"nothing selected": {root: formatApplication("root", "path: marked"), wantWarning: "deploys nothing"},
		"missing path":     {root: formatApplication("root", "path: wbe"), wantError: "wbe"},
		"escaping path":    {root: formatApplication("root", "path: ../web"), wantError: "leaves the repository"},
		"path of a file":   {root: formatApplication("root", "path: web/a.yaml"), wantError: "is a file"},
		"other repository": {
			root:        strings.Replace(formatApplication("root", "path: elsewhere"), "/repo", "/foreign", 1),
			wantWarning: "git.example/foreign",
		},
		"valid order": {root: database + formatKustomization("web", "path: other, dependsOn: [{name: database}]")},
		"misspelt dependency": {
			root:      database + formatKustomization("web", "path: other, dependsOn: [{name: databsae}]"),
			wantError: "does not exist",
		},
		"external dependency": {
			root:        database + formatKustomization("web", "path: other, dependsOn: [{name: platform}]"),
			wantWarning: "not in the repository",
		},
		"cycle": {
			root:      formatKustomization("a", "path: db, dependsOn: [{name: b}]") + formatKustomization("b", "path: other, dependsOn: [{name: a}]"),
			wantError: "a depends on b depends on a",
		},
	} {
		t.Run(name, func(t *testing.T) {
			result := followRoot(t, c.root)
			requireOnly(t, "errors", result.Errors, c.wantError)
			requireOnly(t, "warnings", result.Warnings, c.wantWarning)
		})
	}
}

// requireOnly expects one diagnostic in root.yaml that contains want, or none if that is empty.
func requireOnly(t *testing.T, what string, got diag.List, want string) {
	t.Helper()
	if want == "" && len(got) == 0 {
		return
	}

	isExpected := want != "" && len(got) == 1 && strings.Contains(got[0].Message, want)
	if !isExpected || got[0].Pos.File != "root.yaml" {
		t.Errorf("got %s %v, want %q", what, got, want)
	}
}
