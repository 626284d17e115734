package main

import (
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

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

// randomTree is a repository of mixed programs. Each manifest is a ConfigMap of its own.
type randomTree struct {
	files map[string]string
	// objects maps the file of each manifest to the name of its ConfigMap.
	objects map[string]string
}

// addManifest writes JSON, which is valid in all of the languages.
func (tree *randomTree) addManifest(file, prefix string) {
	name := fmt.Sprintf("object-%02d", len(tree.objects))
	tree.objects[file] = name
	tree.files[file] = prefix + `{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "` + name + `"}, "data": {"key": "before"}}` + "\n"
}

// treeLayout adds a program to a directory.
type treeLayout func(tree *randomTree, dir string)

var builtinLayouts = []treeLayout{
	func(tree *randomTree, dir string) { tree.addManifest(dir+"/a.cue", "package a\n\nobject: ") },
	func(tree *randomTree, dir string) { tree.addManifest(dir+"/main.jsonnet", "") },
	func(tree *randomTree, dir string) { tree.addManifest(dir+"/loose.jsonnet", "") },
	func(tree *randomTree, dir string) { tree.addManifest(dir+"/plain.yaml", "") },
	func(tree *randomTree, dir string) { tree.addManifest(dir+"/plain.json", "") },
}

var toolLayouts = []treeLayout{
	func(tree *randomTree, dir string) {
		tree.files[dir+"/Chart.yaml"] = "{apiVersion: v2, name: chart, version: 1.0.0}\n"
		tree.addManifest(dir+"/templates/a.yaml", "")
	},
	func(tree *randomTree, dir string) {
		tree.files[dir+"/kustomization.yaml"] = "resources: [listed.yaml]\n"
		tree.addManifest(dir+"/listed.yaml", "")
	},
	func(tree *randomTree, dir string) {
		tree.files[dir+"/base/kustomization.yaml"] = "resources: [a.yaml]\n"
		tree.files[dir+"/prod/kustomization.yaml"] = "resources: [../base]\nlabels: [{pairs: {stage: prod}}]\n"
		tree.addManifest(dir+"/base/a.yaml", "")
	},
}

// generateTree puts each layout into a new directory or beside an earlier one.
func generateTree(random *rand.Rand, layouts []treeLayout) *randomTree {
	tree := &randomTree{files: map[string]string{}, objects: map[string]string{}}
	dirs := []string{"apps"}
	for i, layout := range random.Perm(len(layouts)) {
		dir := dirs[random.IntN(len(dirs))]
		// A directory cannot have both a CUE package and a main.jsonnet.
		if isPackage := tree.files[dir+"/a.cue"]+tree.files[dir+"/main.jsonnet"] != ""; layout < 2 && isPackage || random.IntN(2) == 0 {
			dir = path.Join(dir, fmt.Sprint("d", i))
			dirs = append(dirs, dir)
		}
		layouts[layout](tree, dir)
	}
	return tree
}

func TestEveryManifestOfATreeCounts(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()
	testRandomTrees(t, builtinLayouts, testenv.ChooseRounds(1, 3), os.Getenv("PATH"))
}

func TestToolsEveryManifestOfATreeCounts(t *testing.T) {
	testenv.RequireSuite(t, "tools")
	testenv.RequireFull(t)
	tools := testenv.RequireInstalled(t, "tools/bin")
	testRandomTrees(t, slices.Concat(builtinLayouts, toolLayouts), 2, tools+string(os.PathListSeparator)+os.Getenv("PATH"))
}

func testRandomTrees(t *testing.T, layouts []treeLayout, seeds uint64, searchPath string) {
	for seed := range seeds {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			tree, dir, home := generateTree(rand.New(rand.NewPCG(seed, 0)), layouts), t.TempDir(), t.TempDir()
			run := func(wantCode int, wantText, program string, args ...string) {
				t.Helper()
				cmd := exec.CommandContext(t.Context(), program, args...)
				cmd.Dir, cmd.Env = dir, []string{"HOME=" + home, "PATH=" + searchPath, "TMPDIR=" + os.TempDir()}
				out, err := cmd.CombinedOutput()
				if cmd.ProcessState.ExitCode() != wantCode || !strings.Contains(string(out), wantText) {
					t.Fatalf("%v: got %v, want exit code %d and %q\n%s\nfiles: %v", args, err, wantCode, wantText, out, slices.Sorted(maps.Keys(tree.files)))
				}
			}
			write := func(file, text string) {
				t.Helper()
				if err := os.MkdirAll(filepath.Join(dir, path.Dir(file)), 0o755); err != nil {
					t.Fatal(err)
				}
				if err := os.WriteFile(filepath.Join(dir, file), []byte(text), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			for file, text := range tree.files {
				write(file, text)
			}
			writ := filepath.Join(harness.BinDir, "writ")
			run(0, "", "git", "init", "-q")
			run(0, "", "git", "add", "-A")
			run(0, "", "git", "-c", "user.name=t", "-c", "user.email=t@example.com", "commit", "-qm", "tree")
			run(0, "", writ, "check", "./...")
			run(0, "no document changes", writ, "diff", "--base", "HEAD", "--exit-code", "./...")
			for _, file := range slices.Sorted(maps.Keys(tree.objects)) {
				text, name := tree.files[file], tree.objects[file]
				write(file, strings.Replace(text, `"data"`, `"dta"`, 1))
				run(1, name, writ, "check", "./...")
				run(1, name, writ, "diff", "--base", "HEAD", "./...")
				write(file, strings.Replace(text, "before", "after", 1))
				run(3, name, writ, "diff", "--base", "HEAD", "--exit-code", "./...")
				write(file, text)
			}
		})
	}
}
