package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/gittest"
	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/render/check"
)

// inventoryLayout is one way to keep an application in a repository. In its texts, DIR stands
// for its directory, NAME for its name, and MISTAKE for a random line of a container.
type inventoryLayout map[string]string

const inventoryWorkload = `apiVersion: apps/v1
kind: Deployment
metadata: {name: NAME, namespace: NAME}
spec:
  selector: {matchLabels: {app: NAME}}
  template:
    metadata: {labels: {app: NAME}}
    spec:
      containers:
      - name: main
        image: example.com/web:1
        MISTAKE
`

// inventoryMistakes are an unknown field, a missing field, a warning and a note.
var inventoryMistakes = []string{
	"imagePulPolicy: Always",
	"ports: [{name: http}]",
	"resources: {limits: {memory: 1m}}",
	"envFrom: [{secretRef: {name: login}}]",
}

func formatApplication(source string) string {
	return "apiVersion: argoproj.io/v1alpha1\nkind: Application\nmetadata: {name: NAME, namespace: argocd}\nspec:\n  project: default\n" +
		"  destination: {name: in-cluster, namespace: NAME}\n  source: {repoURL: \"https://git.example/repo\", " + source + "}\n"
}

var plainInventoryLayouts = []inventoryLayout{
	{"DIR/web.yaml": inventoryWorkload},
	{"DIR/east/web.yaml": inventoryWorkload, "DIR/west/web.yaml": inventoryWorkload},
	{"DIR/web.yaml": inventoryWorkload, "argo/NAME.yaml": formatApplication("path: DIR")},
	{"DIR/sub/web.yaml": inventoryWorkload, "DIR/syntax.yaml": "apiVersion: v1\nkind: [\n", "argo/NAME.yaml": formatApplication("path: DIR, directory: {recurse: true}")},
	{"DIR/writ.yaml": "units: {web: units/web}\nenvironments: {prod: {target: kube}}\n", "DIR/units/web/web.yaml": inventoryWorkload},
}

var toolInventoryLayouts = []inventoryLayout{
	{
		"DIR/base/kustomization.yaml": "resources: [web.yaml]\n",
		"DIR/base/web.yaml":           inventoryWorkload,
		"DIR/prod/kustomization.yaml": "resources: [../base]\nnameSuffix: -prod\n",
	},
	{
		"DIR/base/kustomization.yaml": "resources: [web.yaml]\n",
		"DIR/base/web.yaml":           strings.Replace(inventoryWorkload, "spec:\n", "spec:\n  replicas: ${SIZE}\n", 1),
		"DIR/prod/kustomization.yaml": "resources: [../base]\n",
		"DIR/base/unlisted.yaml":      strings.Replace(inventoryWorkload, "name: NAME,", "name: unlisted,", 1),
		"clusters/prod/NAME.yaml":     formatFluxKustomization("NAME", "DIR/prod", "  postBuild: {substitute: {SIZE: \"2\"}}\n"),
	},
	{
		"DIR/chart/Chart.yaml":         "{apiVersion: v2, name: NAME, version: 1.0.0}\n",
		"DIR/chart/templates/web.yaml": "{{- if .Values.web }}\n" + inventoryWorkload + "{{- end }}\n",
		"argo/NAME.yaml":               formatApplication("path: DIR/chart, helm: {valuesObject: {web: true}}"),
	},
}

func TestFindingsDoNotDependOnThePath(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()
	testInventories(t, plainInventoryLayouts, os.Getenv("PATH"))
}

func TestToolsFindingsDoNotDependOnThePath(t *testing.T) {
	testenv.RequireSuite(t, "tools")
	tools := testenv.RequireInstalled(t, "tools/bin")
	testInventories(t, slices.Concat(plainInventoryLayouts, toolInventoryLayouts), tools+string(os.PathListSeparator)+os.Getenv("PATH"))
}

// testInventories checks random repositories. A file must have the same findings under every
// path that encloses it, and must keep them when unrelated directories are added.
func testInventories(t *testing.T, layouts []inventoryLayout, searchPath string) {
	for seed := range testenv.ChooseRounds(2, 12) {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			t.Parallel()
			r := &inventoryRepository{t: t, repo: gittest.New(t, "repo"), random: rand.New(rand.NewPCG(seed, 0)), searchPath: searchPath, home: t.TempDir()}
			r.repo.Git("remote", "add", "origin", "https://git.example/repo")

			// The first layout with an entry point makes it a repository that a controller deploys.
			r.addLayout(layouts[2])
			for _, i := range r.random.Perm(len(layouts))[:len(layouts)-1] {
				r.addLayout(layouts[i])
			}

			whole := r.listFindings("./...")
			if len(whole) < len(layouts)-2 {
				t.Fatalf("the repository has too few findings: %v", whole)
			}
			for _, typed := range r.listEnclosingPaths(whole) {
				r.compareBelow(typed, whole)
			}

			for range 4 {
				r.addLayout(layouts[r.random.IntN(len(layouts))])
			}
			extended := r.listFindings("./...")
			for file, findings := range whole {
				if !isSubset(findings, extended[file]) {
					t.Errorf("other directories change the findings of %s:\n%s", file, cmp.Diff(findings, extended[file]))
				}
			}
		})
	}
}

func isSubset(some, all []string) bool {
	return !slices.ContainsFunc(some, func(s string) bool { return !slices.Contains(all, s) })
}

type inventoryRepository struct {
	t                *testing.T
	repo             *gittest.Repository
	random           *rand.Rand
	searchPath, home string
	applications     int
}

func (r *inventoryRepository) addLayout(layout inventoryLayout) {
	r.applications++
	name := fmt.Sprint("app", r.applications)
	parent := []string{"", "apps", "teams/eu"}[r.random.IntN(3)]
	replacer := strings.NewReplacer("DIR", path.Join(parent, name), "NAME", name)

	files := map[string]string{}
	for _, file := range slices.Sorted(maps.Keys(layout)) {
		mistake := inventoryMistakes[r.random.IntN(len(inventoryMistakes))]
		files[replacer.Replace(file)] = strings.Replace(replacer.Replace(layout[file]), "MISTAKE", mistake, 1)
	}
	r.repo.Commit(files)
}

// listEnclosingPaths returns a random third of the ways to name a directory above a finding.
func (r *inventoryRepository) listEnclosingPaths(findings map[string][]string) (paths []string) {
	for file := range findings {
		for dir := path.Dir(file); dir != "."; dir = path.Dir(dir) {
			paths = append(paths, dir, dir+"/...")
		}
	}

	paths = slices.Compact(slices.Sorted(slices.Values(paths)))
	r.random.Shuffle(len(paths), func(i, j int) { paths[i], paths[j] = paths[j], paths[i] })
	return append(paths[:len(paths)/3], ".")
}

func (r *inventoryRepository) compareBelow(typed string, whole map[string][]string) {
	dir := strings.TrimSuffix(typed, "/...")
	isOutside := func(file string, _ []string) bool { return dir != "." && !strings.HasPrefix(file, dir+"/") }

	want := maps.Clone(whole)
	got := r.listFindings(typed)
	maps.DeleteFunc(want, isOutside)
	maps.DeleteFunc(got, isOutside)
	if diff := cmp.Diff(want, got); diff != "" {
		r.t.Errorf("-./... +%s:\n%s", typed, diff)
	}
}

// listFindings returns the findings and notes of writ check by file.
func (r *inventoryRepository) listFindings(typed string) map[string][]string {
	cmd := exec.CommandContext(r.t.Context(), filepath.Join(harness.BinDir, "writ"), "check", typed, "-o", "json")
	cmd.Dir = r.repo.Dir
	cmd.Env = []string{"HOME=" + r.home, "PATH=" + r.searchPath, "TMPDIR=" + os.TempDir()}
	out, _ := cmd.Output() // findings make it fail

	var report check.Report
	if err := json.Unmarshal(out, &report); err != nil {
		r.t.Fatalf("writ check %s: %v\n%s", typed, err, out)
	}

	byFile := map[string][]string{}
	for _, f := range slices.Concat(report.Findings, report.Unresolved) {
		byFile[f.Pos.File] = append(byFile[f.Pos.File], fmt.Sprint(f.Severity, " ", f.Error()))
		slices.Sort(byFile[f.Pos.File])
	}
	return byFile
}
