package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"
	"github.com/rogpeppe/go-internal/txtar"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/gittest"
	"github.com/writ-dev/writ/internal/testenv"
)

// runRenovate runs one of Renovate's programs in dir. A proxy refuses and reports every request.
func runRenovate(t *testing.T, dir, program string, args ...string) ([]byte, error) {
	t.Helper()
	testenv.RequireSuite(t, "renovate")
	node := testenv.RequireInstalled(t, "renovate-node/bin/node")
	programs := testenv.RequireInstalled(t, "renovate/node_modules/.bin")

	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		t.Errorf("%s tried to contact %s", program, r.Host)
		http.Error(w, "offline", http.StatusForbidden)
	}))
	defer proxy.Close()

	home := t.TempDir()
	searchPath := filepath.Dir(node) + string(os.PathListSeparator) + os.Getenv("PATH")
	cmd := exec.CommandContext(t.Context(), filepath.Join(programs, program), args...)
	cmd.Dir = dir
	cmd.Env = []string{
		"PATH=" + searchPath, "HOME=" + home, "TMPDIR=" + home, "HTTP_PROXY=" + proxy.URL, "HTTPS_PROXY=" + proxy.URL,
		"LOG_FORMAT=json", "RENOVATE_X_IGNORE_RE2=true", // make installs no native modules
	}
	return cmd.CombinedOutput()
}

func readRenovateConfig(t *testing.T) string {
	t.Helper()
	config, err := os.ReadFile(harness.FindSource("examples/renovate/renovate.json"))
	if err != nil {
		t.Fatal(err)
	}
	return string(config)
}

func TestRenovateValidatesConfig(t *testing.T) {
	config := readRenovateConfig(t)
	validate := func(config string) ([]byte, error) {
		// Without an argument, the validator takes the file for a repository's configuration.
		dir := t.TempDir()
		harness.WriteFile(t, filepath.Join(dir, "renovate.json"), config)
		return runRenovate(t, dir, "renovate-config-validator", "--strict")
	}

	if out, err := validate(config); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
	if out, err := validate(strings.Replace(config, "ignorePaths", "ignoredPaths", 1)); err == nil {
		t.Errorf("the validator accepts an unknown option:\n%s", out)
	}
}

func TestRenovateFindsImagesAndCharts(t *testing.T) {
	testenv.RequireSuite(t, "renovate")
	archive, err := txtar.ParseFile(filepath.Join("testdata", "renovate.txtar"))
	if err != nil {
		t.Fatal(err)
	}

	files := map[string]string{"renovate.json": readRenovateConfig(t)}
	for _, file := range archive.Files {
		files[file.Name] = string(file.Data)
	}
	repo := gittest.New(t, "shop")
	repo.Commit(files)

	log, err := runRenovate(t, repo.Dir, "renovate", "--platform=local", "--dry-run=extract")
	if err != nil {
		t.Fatalf("%v\n%s", err, log)
	}

	want := strings.Split(strings.TrimSpace(files["want"]), "\n")
	if diff := gocmp.Diff(want, listExtractedDependencies(log)); diff != "" {
		t.Errorf("dependencies (-want +got):\n%s\n%s", diff, log)
	}
}

// listExtractedDependencies returns a sorted line for each image and chart that Renovate would update.
func listExtractedDependencies(log []byte) (found []string) {
	for line := range bytes.Lines(log) {
		var entry struct {
			PackageFiles map[string][]struct {
				PackageFile, Datasource string
				Deps                    []struct{ Datasource, DepName, CurrentValue, CurrentDigest, SkipReason string }
			}
		}
		if json.Unmarshal(line, &entry) != nil {
			continue // Node's warnings are plain text
		}

		for _, files := range entry.PackageFiles {
			for _, file := range files {
				for _, dep := range file.Deps {
					if dep.SkipReason == "" && dep.Datasource != "kubernetes-api" {
						fields := []string{file.PackageFile, cmp.Or(dep.Datasource, file.Datasource), dep.DepName, dep.CurrentValue, dep.CurrentDigest}
						found = append(found, strings.TrimSpace(strings.Join(fields, " ")))
					}
				}
			}
		}
	}

	slices.Sort(found)
	return found
}
