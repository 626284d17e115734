package main

import (
	"fmt"
	"strings"

	"sigs.k8s.io/yaml"
)

// reviewLayout is one way to deploy ConfigMaps. In its texts, DIR stands for its directory
// and NAME for its name. A random edit replaces a word "old", or comments out a line that ends
// in "# optional".
type reviewLayout struct {
	files map[string]string
	// build returns what the real tools deploy.
	build func(r *reviewRepository, dir string) string
	// isUnknown means that Writ cannot know how it is deployed.
	isUnknown bool
}

func formatMap(name, data string) string {
	return "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: " + name + "\n  namespace: shop\ndata:\n  " + strings.ReplaceAll(data, "; ", "\n  ") + "\n"
}

func formatFluxKustomization(name, path, more string) string {
	return "apiVersion: kustomize.toolkit.fluxcd.io/v1\nkind: Kustomization\nmetadata: {name: " + name + ", namespace: flux-system}\n" +
		"spec:\n  interval: 1h\n  prune: true\n  sourceRef: {kind: GitRepository, name: flux-system}\n  path: " + path + "\n" + more
}

// withChart adds a chart whose documents come in a random order.
func withChart(files map[string]string) map[string]string {
	files["chart/Chart.yaml"] = "{apiVersion: v2, name: web, version: 1.0.0}\n"
	files["chart/values.yaml"] = "size: old\nmode: old\nparts: {a: old, b: old, c: same}\n"
	files["chart/values-prod.yaml"] = "size: old # optional\nextra: true # optional\nparts: {d: old}\n"
	files["chart/templates/parts.yaml"] = "{{- range keys .Values.parts }}\n---\n" +
		formatMap("NAME-{{ . }}", "part: {{ get $.Values.parts . }}; size: {{ $.Values.size }}; mode: {{ $.Values.mode }}") + "{{- end }}\n"
	files["chart/templates/extra.yaml"] = "{{- if .Values.extra }}\n" + formatMap("NAME-extra", "a: old") + "{{- end }}\n"
	return files
}

func buildChart(r *reviewRepository, dir string) string {
	return r.run("", "helm", "template", dir+"/chart", "-f", dir+"/chart/values-prod.yaml")
}

var reviewLayouts = map[string]reviewLayout{
	"overlays": {
		files: map[string]string{
			"base/kustomization.yaml":     "resources:\n- a.yaml\n- b.yaml # optional\n- sub # optional\n",
			"base/a.yaml":                 formatMap("NAME-a", "patched: old; kept: old"),
			"base/b.yaml":                 formatMap("NAME-b", "a: old"),
			"base/sub/kustomization.yaml": "resources: [c.yaml]\n",
			"base/sub/c.yaml":             formatMap("NAME-c", "a: old"),
			"dev/kustomization.yaml":      "nameSuffix: -dev\nresources: [../base]\npatches: [{path: patch.yaml}]\n",
			"dev/patch.yaml":              formatMap("NAME-a", "patched: old"),
			"prod/kustomization.yaml": "resources: [../base]\npatches: [{path: patch.yaml}] # optional\n" +
				"configMapGenerator: [{name: NAME-text, namespace: shop, files: [README.md], options: {disableNameSuffixHash: true}}]\n",
			"prod/README.md":  "old\n",
			"prod/patch.yaml": formatMap("NAME-a", "patched: prod old"),
			"prod/spare.yaml": formatMap("NAME-a", "kept: old"),
		},
		build: func(r *reviewRepository, dir string) string {
			return r.run("", "kustomize", "build", dir+"/dev") + "\n---\n" + r.run("", "kustomize", "build", dir+"/prod")
		},
	},
	"flux": {
		files: map[string]string{
			"cluster/apps.yaml":       formatFluxKustomization("NAME", "DIR/apps", ""),
			"apps/kustomization.yaml": "resources:\n- a.yaml\n- b.yaml # optional\n- web/ks.yaml # optional\n",
			"apps/a.yaml":             formatMap("NAME-a", "a: old"),
			"apps/b.yaml":             formatMap("NAME-b", "a: old"),
			"apps/web/ks.yaml":        formatFluxKustomization("NAME-web", "DIR/apps/web/app", "  namePrefix: eu- # optional\n  postBuild: {substitute: {SIZE: old}}\n"),
			"apps/web/app/c.yaml":     formatMap("NAME-c", "size: ${SIZE:=old}; mode: ${MODE:=old}"),
			"apps/web/app/sub/d.yml":  formatMap("NAME-d", "a: old"),
		},
		build: func(r *reviewRepository, dir string) string {
			return r.buildWithFlux(r.files[dir+"/cluster/apps.yaml"])
		},
	},
	"release": {
		files: withChart(map[string]string{
			"cluster/apps.yaml": formatFluxKustomization("NAME", "DIR/apps", ""),
			"apps/release.yaml": "apiVersion: helm.toolkit.fluxcd.io/v2\nkind: HelmRelease\nmetadata: {name: NAME, namespace: flux-system}\nspec:\n  interval: 1h\n" +
				"  chart: {spec: {chart: DIR/chart, sourceRef: {kind: GitRepository, name: flux-system}}}\n  values: {size: old, extra: true}\n",
		}),
		build: func(r *reviewRepository, dir string) string {
			_, values, _ := strings.Cut(r.files[dir+"/apps/release.yaml"], "values: ")
			return r.run(values, "helm", "template", dir+"/chart", "-f", "-")
		},
	},
	"set": {
		files: withChart(map[string]string{
			"envs/prod/config.json": `{"mode": "old"}`,
			"argo/set.yaml": `apiVersion: argoproj.io/v1alpha1
kind: ApplicationSet
metadata: {name: NAME, namespace: argocd}
spec:
  generators: [{git: {repoURL: "https://git.example/repo", revision: HEAD, files: [{path: DIR/envs/*/config.json}]}}]
  template:
    metadata: {name: "NAME-{{path.basename}}"}
    spec:
      project: default
      destination: {name: in-cluster, namespace: shop}
      source:
        repoURL: https://git.example/repo
        path: DIR/chart
        helm: {valueFiles: ["values-{{path.basename}}.yaml"], parameters: [{name: mode, value: "{{mode}}"}]}
`,
		}),
		build: func(r *reviewRepository, dir string) string {
			return r.run("", "helm", "template", dir+"/chart", "-f", dir+"/chart/values-prod.yaml", "-f", dir+"/envs/prod/config.json")
		},
	},
	"project": {
		files: withChart(map[string]string{
			"writ.yaml": "name: NAME\nunits: {web: {entry: chart, helm: {environments: {prod: {values: [chart/values-prod.yaml]}}}}}\nenvironments: {prod: {}}\n",
		}),
		build: buildChart,
	},
	"helmfile": {
		files: withChart(map[string]string{"helmfile.yaml": "releases: [{name: web, chart: ./chart, values: [chart/values-prod.yaml]}]\n"}),
		build: buildChart, isUnknown: true,
	},
	"script": {
		files: withChart(map[string]string{"ci/release.sh": "helm upgrade web ../chart -f ../chart/values-prod.yaml\n"}),
		build: buildChart, isUnknown: true,
	},
}

// buildWithFlux returns the objects of a Kustomization, and of those among them.
func (r *reviewRepository) buildWithFlux(kustomization string) (built string) {
	object, err := yaml.YAMLToJSON([]byte(kustomization))
	if err != nil {
		r.t.Fatal(err)
	}

	root := r.t.TempDir() // the builder writes to it
	r.writeFiles(root)
	request := fmt.Sprintf(`{"Root": %q, "Kustomization": %s}`, root, object)

	for line := range strings.Lines(r.run(request, "fluxbuild")) {
		if strings.Contains(line, `"kind":"Kustomization"`) {
			line = r.buildWithFlux(line)
		}
		built += "\n---\n" + line
	}
	return built
}
