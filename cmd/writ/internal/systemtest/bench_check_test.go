package systemtest

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"k8s.io/client-go/openapi/openapitest"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

// BenchmarkCheckRepository compares the CPU time of writ check with that of kustomize and kubeconform on 100
// bases with two overlays each, without and with Flux Kustomizations for the overlays.
func BenchmarkCheckRepository(b *testing.B) {
	tools := testenv.RequireInstalled(b, "tools/bin")
	b.Setenv("PATH", harness.BinDir+":"+tools+":"+os.Getenv("PATH"))
	schemas := b.TempDir()
	writeStandaloneSchemas(b, schemas)
	const list = `find apps -name kustomization.yaml -exec dirname {} \; | `
	validate := `kubeconform -strict -schema-location '` + schemas + `/{{ .ResourceKind }}.json'`
	for _, withFlux := range []bool{false, true} {
		b.Run(fmt.Sprint("flux=", withFlux), func(b *testing.B) {
			dir := b.TempDir()
			writeKustomizations(b, dir, withFlux, "dev", "prod")
			if !withFlux {
				compareWithKustomize(b, dir)
			}

			measure := func(script string) float64 { return measureShell(b, dir, script) }
			ratios := map[string][]float64{}
			for i := 0; b.Loop(); i++ {
				b.Setenv("WRIT_CACHE", b.TempDir())
				peer := measure(list + `while read -r d; do kustomize build $d | ` + validate + `; done`)
				tuned := measure(list + `xargs -P "$(nproc)" -I @ sh -c 'kustomize build @ >@.out'; sed -s \$a--- apps/*/*.out | ` + validate + `; rm apps/*/*.out`)
				const check = "writ check ./... --target kube --strict"
				cold := measure(check)
				measure(fmt.Sprintf("sed -i 's/image: .*/image: app:%d/' apps/app7/base/all.yaml", i+2))
				changed := measure(check)
				for unit, ratio := range map[string]float64{"peer-s": peer, "cold/peer": cold / peer, "changed/peer": changed / peer, "cold/tuned": cold / tuned, "changed/tuned": changed / tuned} {
					ratios[unit] = append(ratios[unit], ratio)
				}
			}
			for unit, all := range ratios {
				slices.Sort(all)
				b.ReportMetric(all[len(all)/2], unit)
			}
		})
	}
}

// BenchmarkCheckChange measures the CPU time of a pull request's check and review with a warm
// cache, relative to a cold check. The request changes one line among 300 Flux Kustomizations.
func BenchmarkCheckChange(b *testing.B) {
	tools := testenv.RequireInstalled(b, "tools/bin")
	b.Setenv("PATH", harness.BinDir+":"+tools+":"+os.Getenv("PATH"))
	dir := b.TempDir()
	writeKustomizations(b, dir, true, "dev", "staging", "prod")

	measure := func(script string) float64 { return measureShell(b, dir, script) }
	const commit = "git add -A; git -c user.name=test -c user.email=test@example.com commit -qm next"
	measure("git init -q; " + commit)

	var ratios []float64
	for i := 0; b.Loop(); i++ {
		b.Setenv("WRIT_CACHE", b.TempDir())
		cold := measure("writ check ./... --strict")
		measure(fmt.Sprintf("sed -i 's/replicas: [0-9]*/replicas: %d/' apps/app7/prod/patch.yaml; %s", i+3, commit))
		warm := measure("writ check ./... --base HEAD^1 --fetch --locked; " +
			"writ diff --base HEAD^1 --head HEAD ./... --fetch --locked -o markdown | grep '0 added, 1 changed'")
		ratios = append(ratios, warm/cold)
	}

	slices.Sort(ratios)
	b.ReportMetric(ratios[len(ratios)/2], "warm/cold")
}

// measureShell returns the CPU seconds of a shell script and its children.
func measureShell(b *testing.B, dir, script string) float64 {
	cmd := exec.Command("bash", "-euo", "pipefail", "-c", script)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		b.Fatalf("%s: %v: %s", script, err, out)
	}
	return (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds()
}

// compareWithKustomize fails unless Writ renders each kustomization as it renders kustomize's output.
func compareWithKustomize(b *testing.B, dir string) {
	measureShell(b, dir, `for d in apps/*/*; do
		ours=$(writ render $d -J .)
		theirs=$(kustomize build $d | writ render -)
		diff <(echo "$ours") <(echo "$theirs")
	done`)
}

func writeKustomizations(b *testing.B, dir string, withFlux bool, stages ...string) {
	files := map[string]string{}
	for i := range 100 {
		name := fmt.Sprint("app", i)
		files["apps/"+name+"/base/kustomization.yaml"] = "resources: [all.yaml]\n"
		files["apps/"+name+"/base/all.yaml"] = strings.ReplaceAll(`apiVersion: apps/v1
kind: Deployment
metadata: {name: NAME}
spec:
  selector: {matchLabels: {app: NAME}}
  template:
    metadata: {labels: {app: NAME}}
    spec:
      containers:
      - name: app
        image: app:1
        ports: [{name: http, containerPort: 8080}]
        envFrom: [{configMapRef: {name: NAME}}]
        resources: {limits: {memory: 128Mi}}
---
{apiVersion: v1, kind: Service, metadata: {name: NAME}, spec: {selector: {app: NAME}, ports: [{port: 80, targetPort: http}]}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: NAME}, data: {level: info}}
`, "NAME", name)
		for _, stage := range stages {
			overlay := "apps/" + name + "/" + stage
			files[overlay+"/kustomization.yaml"] = "resources: [../base]\nnamespace: " + stage + "\npatches: [{path: patch.yaml}]\n"
			files[overlay+"/patch.yaml"] = "{apiVersion: apps/v1, kind: Deployment, metadata: {name: " + name + "}, spec: {replicas: 2}}\n"
			if withFlux {
				files["clusters/"+stage+"/"+name+".yaml"] = fmt.Sprintf(`apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: %s, namespace: flux-system}
spec: {interval: 1m, prune: true, path: %s, sourceRef: {kind: GitRepository, name: flux-system}}
`, name, overlay)
			}
		}
	}
	for name, text := range files {
		name = filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			b.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			b.Fatal(err)
		}
	}
}

// writeStandaloneSchemas writes Kubernetes' OpenAPI schemas as kubeconform would download
// them: without references, and closed to unknown fields.
func writeStandaloneSchemas(b *testing.B, dir string) {
	paths, err := openapitest.NewEmbeddedFileClient().Paths()
	if err != nil {
		b.Fatal(err)
	}
	for name, group := range map[string]string{"apps.v1.Deployment": "apis/apps/v1", "core.v1.Service": "api/v1", "core.v1.ConfigMap": "api/v1"} {
		var spec struct {
			Components struct{ Schemas map[string]any }
		}
		data, err := paths[group].Schema("application/json")
		if err != nil || json.Unmarshal(data, &spec) != nil {
			b.Fatal("read the schemas of ", group, err)
		}
		var inline func(v any) any
		inline = func(v any) any {
			switch v := v.(type) {
			case []any:
				for i := range v {
					v[i] = inline(v[i])
				}
			case map[string]any:
				if ref, ok := v["$ref"].(string); ok {
					return inline(spec.Components.Schemas[filepath.Base(ref)])
				}
				for key := range v {
					v[key] = inline(v[key])
				}
				if v["properties"] != nil {
					v["additionalProperties"] = false
				}
			}
			return v
		}
		if data, err = json.Marshal(inline(spec.Components.Schemas["io.k8s.api."+name])); err == nil {
			err = os.WriteFile(filepath.Join(dir, strings.ToLower(filepath.Ext(name)[1:])+".json"), data, 0o644)
		}
		if err != nil {
			b.Fatal(err)
		}
	}
}
