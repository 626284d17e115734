package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/gittest"
	"github.com/writ-dev/writ/internal/testenv"
)

// ciRunner runs the CI templates on a project that this version of 'writ init' wrote.
// They install their pinned version with the real go command, from this repository.
type ciRunner struct {
	t    *testing.T
	repo *gittest.Repository
	// forkPoint is where the change branched off.
	forkPoint string
	// home and checkout are emptied for each job. saved is the CI service's cache.
	home, checkout, saved string
	env                   []string
}

// newEmptyCIRunner returns a runner whose repository has no commits.
func newEmptyCIRunner(t *testing.T, version string) *ciRunner {
	t.Helper()
	testenv.RequireSuite(t, "templates")
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	shallow, _ := exec.Command("git", "-C", root, "rev-parse", "--is-shallow-repository").Output()
	if strings.HasPrefix(string(shallow), "true") {
		t.Skipf("go cannot install %s from a shallow clone: run 'git fetch --unshallow'", version)
	}
	dir := t.TempDir()
	r := &ciRunner{t: t, repo: gittest.New(t, "shop"), home: filepath.Join(dir, "home"), checkout: filepath.Join(dir, "shop"), saved: filepath.Join(dir, "saved")}
	const module = "github.com/writ-dev/writ"
	goroot, gomod, gocache := harness.ReadGoEnv()
	r.env = []string{
		"HOME=" + r.home, "PATH=" + filepath.Join(r.home, "go", "bin") + ":" + filepath.Join(goroot, "bin") + ":" + testenv.RequireInstalled(t, "tools/bin") + ":/usr/bin:/bin",
		"GOMODCACHE=" + gomod, "GOCACHE=" + gocache, "GOPROXY=off", "GOSUMDB=off", "GONOPROXY=" + module, "GIT_ALLOW_PROTOCOL=file",
		"GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=url.file://" + root + ".insteadOf", "GIT_CONFIG_VALUE_0=https://" + module,
	}
	return r
}

func newCIRunner(t *testing.T, version, language string) *ciRunner {
	t.Helper()
	r := newEmptyCIRunner(t, version)
	r.repo.Commit(map[string]string{"README": "shop\n"})
	if language == "flux" { // for the pinned version, ./... without any manifest does not render
		r.repo.Commit(map[string]string{"config/namespace.yaml": "{apiVersion: v1, kind: Namespace, metadata: {name: shop}}\n"})
	}
	r.repo.Git("switch", "--quiet", "--create", "change")
	if language == "flux" {
		r.writeFluxProject()
	} else {
		r.runIn(r.repo.Dir, filepath.Join(harness.BinDir, "writ")+" init config --language "+language, nil)
	}
	r.repo.Commit(nil)
	r.forkPoint = r.repo.Git("rev-parse", "main")
	r.mergeChange()
	return r
}

// writeFluxProject adds a HelmRelease whose chart is pinned, but only in a chart repository.
func (r *ciRunner) writeFluxProject() {
	charts := r.t.TempDir()
	server := httptest.NewServer(http.FileServer(http.Dir(charts)))
	r.t.Cleanup(server.Close)
	r.runIn(charts, "helm create web; helm package web; helm repo index .", nil)

	r.repo.Commit(map[string]string{"config/web.yaml": fmt.Sprintf(`
apiVersion: source.toolkit.fluxcd.io/v1
kind: HelmRepository
metadata: {name: charts, namespace: shop}
spec: {interval: 1h, url: %q}
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: web, namespace: shop}
spec:
  interval: 1h
  chart: {spec: {chart: web, sourceRef: {kind: HelmRepository, name: charts}}}
`, server.URL)})
	r.runIn(r.repo.Dir, filepath.Join(harness.BinDir, "writ")+" fetch", nil)
}

// mergeChange points the branch "merge" to the change, merged into main.
func (r *ciRunner) mergeChange() {
	r.repo.Git("switch", "--quiet", "--force-create", "merge", "main")
	r.repo.Git("merge", "--quiet", "--no-ff", "--no-edit", "change")
}

// proposeUpdate accepts the new project, and proposes a change of dev's inputs. Another
// change, of prod's, reaches main after that has branched off.
func (r *ciRunner) proposeUpdate() {
	edit := func(old, new string) {
		text, err := os.ReadFile(filepath.Join(r.repo.Dir, "config", "writ.yaml"))
		if err != nil || !strings.Contains(string(text), old) {
			r.t.Fatalf("writ.yaml lacks %q: %v\n%s", old, err, text)
		}
		r.repo.Commit(map[string]string{"config/writ.yaml": strings.Replace(string(text), old, new, 1)})
	}
	r.repo.Git("switch", "--quiet", "--force-create", "main", "merge")
	r.forkPoint = r.repo.Git("rev-parse", "main")
	edit("replicas: 3", "replicas: 77")
	r.repo.Git("switch", "--quiet", "--force-create", "change", r.forkPoint)
	edit("replicas: 1", "replicas: 55")
	r.mergeChange()
}

// startJob gives the job a fresh machine and checks a branch out. Depth 0 is all history.
func (r *ciRunner) startJob(branch string, depth int) {
	clone := fmt.Sprintf("git clone -q --branch %s '%s' '%s'", branch, r.repo.URL(), r.checkout)
	if depth > 0 {
		clone += fmt.Sprint(" --depth ", depth)
	}
	r.runIn(r.repo.Dir, fmt.Sprintf("rm -rf '%s' '%s'; mkdir '%[1]s'; %[3]s", r.home, r.checkout, clone), nil)
}

// copyCache saves or restores the cached paths. Modification times are not kept.
func (r *ciRunner) copyCache(paths []string, save bool) {
	for _, path := range paths {
		from, to := filepath.Join(r.saved, url.PathEscape(path)), strings.Replace(path, "~", r.home, 1)
		if save {
			from, to = to, from
		}
		r.run(fmt.Sprintf("if [ -e '%s' ]; then mkdir -p \"$(dirname '%s')\"; cp -rT '%[1]s' '%[2]s'; fi", from, to), nil)
	}
}

// run runs a script as a runner does: it ends at the first failure.
func (r *ciRunner) run(script string, env map[string]string) string {
	r.t.Helper()
	return r.runIn(r.checkout, script, env)
}

func (r *ciRunner) runIn(dir, script string, env map[string]string) string {
	r.t.Helper()
	out, err := r.tryIn(dir, script, env)
	if err != nil {
		r.t.Fatalf("%s\n%v\n%s", script, err, out)
	}
	return out
}

// tryIn is runIn for a script that may fail.
func (r *ciRunner) tryIn(dir, script string, env map[string]string) (string, error) {
	cmd := exec.CommandContext(r.t.Context(), "bash", "-e", "-o", "pipefail", "-c", script)
	cmd.Dir, cmd.Env = dir, r.env
	for name, value := range env {
		cmd.Env = append(cmd.Env, name+"="+value)
	}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// checkJobs runs a template on a new project, then on an update, and then again.
// job returns the review and the output of 'writ cache stats'.
func (r *ciRunner) checkJobs(updates bool, job func() (review, stats string)) {
	r.t.Helper()
	if review, _ := job(); !regexp.MustCompile(`^### writ: [1-9]\d* added, 0 changed`).MatchString(review) {
		r.t.Errorf("the review of a new project is\n%s", review)
	}
	if !updates {
		return
	}
	r.proposeUpdate()
	review, first := job()
	if !strings.Contains(review, "replicas: 55") || strings.Contains(review, "replicas: 77") || !strings.HasPrefix(review, "### writ: 0 added, 1 changed") {
		r.t.Errorf("the review does not show just the proposed change:\n%s", review)
	}
	// A hit may add bytes: it rewrites its entry once the files' times are old enough to trust.
	size := regexp.MustCompile(`"bytes": \d+`)
	if _, second := job(); size.ReplaceAllString(second, "") != size.ReplaceAllString(first, "") || strings.Contains(first, `"entries": 0`) {
		r.t.Errorf("a repeated job missed the cache: it had %s, and now has %s", first, second)
	}
}

func readExample[T any](t *testing.T, name string) (template T) {
	t.Helper()
	b, err := os.ReadFile(filepath.Join("..", "..", "examples", name))
	if err == nil {
		err = yaml.Unmarshal(b, &template)
	}
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return template
}

// TestTemplateGitHub runs the workflow's commands, and emulates its checkout and cache.
func TestTemplateGitHub(t *testing.T) {
	workflow := readExample[struct {
		Env  map[string]string
		Jobs map[string]struct {
			Steps []struct {
				ID, Uses, Run string
				With          struct {
					Path  string
					Depth int `json:"fetch-depth"`
				}
			}
		}
	}](t, "review/github.yaml")
	for _, language := range []string{"cue", "jsonnet", "yaml", "flux"} {
		t.Run(language, func(t *testing.T) {
			env := maps.Clone(workflow.Env)
			if language == "flux" {
				env["CONFIG"] = "./..."
			}
			r := newCIRunner(t, workflow.Env["WRIT_VERSION"], language)
			r.checkJobs(language == "cue" || language == "jsonnet", func() (string, string) {
				var cached []string
				for _, step := range workflow.Jobs["review"].Steps {
					switch action, _, _ := strings.Cut(step.Uses, "@"); {
					case action == "actions/checkout":
						r.startJob("merge", step.With.Depth)
					case action == "actions/cache":
						paths := strings.Fields(step.With.Path)
						r.copyCache(paths, false)
						cached = append(cached, paths...)
					case step.Run != "" && (step.ID == "" || step.ID == "check"): // see TestTemplateGitHubPreviews for the others
						r.run(step.Run, env)
					}
				}
				r.copyCache(cached, true)
				r.run("grep -q Deployment review.md", nil)
				return r.run("test -s review.html; cat comment.md", nil), r.run("writ cache stats -o json", nil)
			})
		})
	}
}

// TestTemplateGitLab runs the job's script in both types of pipeline, against a mock
// of GitLab's API. Each comment replaces the one before.
func TestTemplateGitLab(t *testing.T) {
	template := readExample[struct {
		Review struct {
			Variables map[string]string
			Cache     struct{ Paths []string }
			Script    []string
		} `json:"writ-review"`
	}](t, "review/gitlab.yaml").Review
	expandVariables := func(r *ciRunner) map[string]string {
		env := map[string]string{}
		for name, value := range template.Variables {
			env[name] = strings.ReplaceAll(value, "$CI_PROJECT_DIR", r.checkout)
		}
		return env
	}

	t.Run("fork of a Flux repository", func(t *testing.T) {
		r := newCIRunner(t, template.Variables["WRIT_VERSION"], "flux")
		api, listNotes := serveGitLabNotes(t)
		env := expandVariables(r)
		maps.Copy(env, map[string]string{
			"CONFIG": "./...", "CI_MERGE_REQUEST_DIFF_BASE_SHA": r.forkPoint, "CI_MERGE_REQUEST_EVENT_TYPE": "detached", "CI_API_V4_URL": api,
			"CI_PROJECT_ID": "6", "CI_MERGE_REQUEST_SOURCE_PROJECT_ID": "6", "CI_MERGE_REQUEST_PROJECT_ID": "5", "CI_MERGE_REQUEST_IID": "7",
		})

		r.startJob("change", 0)
		out := r.run(strings.Join(template.Script, "\n"), env)
		r.run("grep -q Deployment review.md", nil)
		if !strings.Contains(out, "artifacts") || len(listNotes()) != 1 {
			t.Errorf("got comments %q and output:\n%s", listNotes(), out)
		}
	})

	for pipeline, branch := range map[string]string{"detached": "change", "merged_result": "merge"} {
		t.Run(pipeline, func(t *testing.T) {
			r := newCIRunner(t, template.Variables["WRIT_VERSION"], "cue")
			api, listNotes := serveGitLabNotes(t)
			r.checkJobs(true, func() (string, string) {
				env := map[string]string{
					"CI_MERGE_REQUEST_DIFF_BASE_SHA": r.forkPoint, "CI_MERGE_REQUEST_EVENT_TYPE": pipeline, "CI_PROJECT_ID": "5",
					"CI_MERGE_REQUEST_IID": "7", "CI_API_V4_URL": api, "WRIT_TOKEN": "t",
					"CI_MERGE_REQUEST_PROJECT_ID": "5", "CI_MERGE_REQUEST_SOURCE_PROJECT_ID": "5",
				}
				maps.Copy(env, expandVariables(r))
				r.startJob(branch, 0)
				r.copyCache(template.Cache.Paths, false)
				r.run(strings.Join(template.Script, "\n")+"\ngrep -q '<testsuite' writ.xml; writ cache stats -o json >stats.json", env)
				r.copyCache(template.Cache.Paths, true)
				notes := listNotes()
				if len(notes) != 2 {
					t.Fatalf("want one comment besides the reviewer's, got %q", notes)
				}
				return notes[1], r.run("cat stats.json", nil)
			})
		})
	}
}

// serveGitLabNotes serves the notes of a merge request that has one from a reviewer.
func serveGitLabNotes(t *testing.T) (api string, list func() []string) {
	var mu sync.Mutex
	notes := []string{`looks "id":5 good`}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		path, number, one := strings.Cut(strings.TrimPrefix(r.URL.Path, "/api/v4/projects/5/merge_requests/7/notes"), "/")
		switch {
		case path != "" || r.Header.Get("PRIVATE-TOKEN") != "t":
			http.NotFound(w, r)
		case r.Method == http.MethodGet && !one:
			var items []string
			for i, note := range notes { // GitLab's fields are in this order
				body, _ := json.Marshal(note)
				items = append(items, fmt.Sprintf(`{"id":%d,"type":null,"body":%s,"author":{"id":3}}`, 11+i, body))
			}
			fmt.Fprintf(w, "[%s]", strings.Join(items, ","))
		case r.Method == http.MethodPost && !one:
			notes = append(notes, r.FormValue("body"))
		case r.Method == http.MethodPut && number == "12":
			notes[1] = r.FormValue("body")
		default:
			http.Error(w, "not allowed", http.StatusMethodNotAllowed)
		}
	}))
	t.Cleanup(server.Close)
	return server.URL + "/api/v4", func() []string {
		mu.Lock()
		defer mu.Unlock()
		return slices.Clone(notes)
	}
}
