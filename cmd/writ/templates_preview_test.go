package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

// previewProject has a Deployment that becomes ready without nodes. Its argument is an image tag.
const previewProject = `
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 0
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: "web:%s"}]}
---
{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80}]}}
`

const previewIngress = `
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: web}
spec: {rules: [{host: shop.example, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}
`

// requestEvent is what starts a run for request 7.
type requestEvent struct {
	isClose, isFork, isChangedOnly, isDisabled bool
	// commit is the request's head at the time of the event.
	commit string
	// kubeconfig is the text of the secret.
	kubeconfig string
}

// requestRun is the result of all jobs of an event.
type requestRun struct {
	log                  string
	failed, hadTheSecret bool
}

// requestServer is a mock of both services' APIs for request 7.
type requestServer struct {
	url string

	mu       sync.Mutex // guards the fields below
	isClosed bool
	head     string
	comments []string
}

func serveRequest(t *testing.T) *requestServer {
	s := &requestServer{}
	mux := http.NewServeMux()
	const github, gitlab = "/repos/team/shop", "/projects/5/merge_requests/7"
	mux.HandleFunc("GET "+github+"/pulls/7", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"state":%q,"head":{"sha":%q}}`, s.formatState("open"), s.head)
	})
	mux.HandleFunc("GET "+gitlab, func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"state":%q,"sha":%q}`, s.formatState("opened"), s.head)
	})
	mux.HandleFunc("GET "+github+"/issues/7/comments", s.listComments)
	mux.HandleFunc("GET "+gitlab+"/notes", s.listComments)
	for _, pattern := range []string{"POST " + github + "/issues/7/comments", "POST " + gitlab + "/notes"} {
		mux.HandleFunc(pattern, func(_ http.ResponseWriter, r *http.Request) { s.comments = append(s.comments, readCommentBody(t, r)) })
	}
	for _, pattern := range []string{"PATCH " + github + "/issues/comments/1", "PUT " + gitlab + "/notes/1"} {
		mux.HandleFunc(pattern, func(_ http.ResponseWriter, r *http.Request) { s.comments[0] = readCommentBody(t, r) })
	}

	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer token" && r.Header.Get("PRIVATE-TOKEN") != "token" {
			http.Error(w, "no token", http.StatusUnauthorized)
			return
		}

		s.mu.Lock()
		defer s.mu.Unlock()
		mux.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	s.url = server.URL
	return s
}

func (s *requestServer) formatState(open string) string {
	if s.isClosed {
		return "closed"
	}
	return open
}

func (s *requestServer) listComments(w http.ResponseWriter, _ *http.Request) {
	var items []string
	for i, comment := range s.comments {
		body, _ := json.Marshal(comment)
		items = append(items, fmt.Sprintf(`{"id":%d,"body":%s,"user":{"login":"github-actions[bot]"}}`, i+1, body))
	}
	fmt.Fprintf(w, "[%s]", strings.Join(items, ","))
}

func readCommentBody(t *testing.T, r *http.Request) string {
	if r.Header.Get("Content-Type") != "application/json" {
		return r.FormValue("body")
	}

	var comment struct{ Body string }
	if err := json.NewDecoder(r.Body).Decode(&comment); err != nil {
		t.Errorf("decode a comment: %v", err)
	}
	return comment.Body
}

func (s *requestServer) setState(head string, isClosed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.head = head
	s.isClosed = isClosed
}

// getComment returns the only comment, or "".
func (s *requestServer) getComment(t *testing.T) string {
	t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.comments) > 1 {
		t.Fatalf("want one comment, got %q", s.comments)
	}
	return strings.Join(s.comments, "")
}

// checkPreviews follows a request from its opening to its close, against a real cluster.
// runEvent emulates a CI service, and name is the one that its template gives to the copy.
func checkPreviews(r *ciRunner, name string, runEvent func(api string, e requestEvent) requestRun) {
	t := r.t
	kubeconfigFile := harness.StartWritServer(t)
	kubeconfig, err := os.ReadFile(kubeconfigFile)
	if err != nil {
		t.Fatal(err)
	}
	server := serveRequest(t)

	runWrit := func(args string) string {
		t.Helper()
		return r.runIn(filepath.Join(r.repo.Dir, "config"), filepath.Join(harness.BinDir, "writ")+" "+args, map[string]string{"WRIT_KUBECONFIG": kubeconfigFile})
	}
	push := func(files map[string]string) requestEvent {
		r.repo.Git("switch", "--quiet", "change")
		commit := r.repo.Commit(files)
		r.mergeChange()
		server.setState(commit, false)
		return requestEvent{commit: commit, kubeconfig: string(kubeconfig)}
	}
	pushImage := func(tag string) requestEvent {
		return push(map[string]string{"config/web.yaml": fmt.Sprintf(previewProject, tag)})
	}
	// check runs an event. The comment must have each of wants, and a link only if one of them is.
	check := func(step string, e requestEvent, wantFailure bool, wants ...string) requestRun {
		t.Helper()
		run := runEvent(server.url, e)
		comment := server.getComment(t)
		isExpected := run.failed == wantFailure && strings.Count(comment, "**Preview**") <= 1 &&
			strings.Contains(comment, "<http") == strings.Contains(strings.Join(wants, ""), "<http")
		for _, want := range wants {
			isExpected = isExpected && strings.Contains(comment, want)
		}
		if !isExpected {
			t.Fatalf("%s: got failure %t, want %t and a comment with %q; got\n%s\nlog:\n%s", step, run.failed, wantFailure, wants, comment, run.log)
		}
		return run
	}
	checkCopies := func(step, want string) {
		t.Helper()
		if got := strings.TrimSpace(runWrit("get copies -o name")); got != want {
			t.Fatalf("%s: got copies %q, want %q", step, got, want)
		}
	}
	link, namespace := "<http://"+name+".shop.example", "shop-staging-"+name

	opened := pushImage("2")
	fork := opened
	fork.isFork = true
	if run := check("fork", fork, false); run.hadTheSecret || server.getComment(t) != "" {
		t.Fatalf("a fork got the secret or a comment:\n%s", run.log)
	}
	fork.isClose = true
	disabled := opened
	disabled.isDisabled = true
	disabled.isClose = true
	for _, e := range []requestEvent{fork, disabled} {
		if run := check("close without a preview", e, false); run.hadTheSecret || run.log != "" {
			t.Fatalf("a job ran for a close without a preview:\n%s", run.log)
		}
	}

	withoutSecret := opened
	withoutSecret.kubeconfig = ""
	check("no secret", withoutSecret, false, "lacks the", "web:2")
	check("failed check", push(map[string]string{"config/web.yaml": "{"}), true, "`writ check` did not pass", "web:2")
	checkCopies("before the first preview", "")

	opened = pushImage("3")
	check("open", opened, false, link, opened.commit[:8], "web:3")
	checkCopies("open", namespace)

	unusable := pushImage("4")
	unusable.kubeconfig = "{"
	check("failed preview", unusable, true, "failed; see the log", "web:4")
	check("outdated push", opened, false, "failed; see the log", "web:4")

	pushed := push(map[string]string{"config/web.yaml": fmt.Sprintf(previewProject, "5"), "config/ingress.yaml": "-"})
	pushed.isChangedOnly = true
	run := check("push", pushed, false, "the copy has no URL", "web:5")
	if !strings.Contains(run.log, "1 workload: Deployment/web") {
		t.Errorf("the copy is not limited to the change:\n%s", run.log)
	}
	if live := runWrit("get deployment web -o yaml -n " + namespace); !strings.Contains(live, "web:5") {
		t.Errorf("the push did not update the copy:\n%s", live)
	}
	r.run("! grep -rqI client-key-data . \"$HOME\"", nil)

	runWrit("apply . --env staging --copy abandoned --expires 1ms --yes")
	server.setState(pushed.commit, true)
	closed := pushed
	closed.isClose = true
	check("close", closed, false, "**Preview**: removed.\n\n", "web:5")
	checkCopies("close", "")

	check("push that runs after the close", pushed, false, "**Preview**: removed.\n\n", "web:5")
	checkCopies("push that runs after the close", "")
}

// newPreviewRunner returns a runner whose main branch has previewProject.
func newPreviewRunner(t *testing.T, version string) *ciRunner {
	r := newEmptyCIRunner(t, version)
	r.forkPoint = r.repo.Commit(map[string]string{
		"config/writ.yaml":    "name: shop\nenvironments:\n  staging: {namespace: shop-staging}\n",
		"config/web.yaml":     fmt.Sprintf(previewProject, "1"),
		"config/ingress.yaml": previewIngress,
	})
	r.repo.Git("branch", "change")
	return r
}

// TestTemplateGitHubPreviews evaluates the conditions and variables of the job and of each step.
func TestTemplateGitHubPreviews(t *testing.T) {
	workflow := readExample[struct {
		Env  map[string]string
		Jobs map[string]struct {
			If    string
			Steps []struct {
				ID, If, Uses, Run string
				Env               map[string]string
				With              struct{ Path, Ref string }
			}
		}
	}](t, "review/github.yaml")
	job := workflow.Jobs["review"]
	r := newPreviewRunner(t, workflow.Env["WRIT_VERSION"])

	checkPreviews(r, "pr-7", func(api string, e requestEvent) (run requestRun) {
		context := newGitHubContext(e)
		if context.evaluate(t, job.If) == "" {
			return run
		}

		temp := t.TempDir()
		var cached []string
		for _, step := range job.Steps {
			_, err := os.Stat(filepath.Join(r.checkout, "comment.md"))
			context[`hashFiles("comment.md")`] = formatCondition(err == nil)
			context["steps."+step.ID+".outcome"] = "skipped"
			needsSuccess := !strings.Contains(step.If, "cancelled()")
			if needsSuccess && run.failed {
				continue
			}
			if step.If != "" && context.evaluate(t, step.If) == "" {
				continue
			}

			output := filepath.Join(temp, "output-"+step.ID)
			env := map[string]string{
				"RUNNER_TEMP": temp, "GITHUB_OUTPUT": output, "GITHUB_STEP_SUMMARY": filepath.Join(temp, "summary"),
				"GITHUB_API_URL": api, "GITHUB_REPOSITORY": context["github.repository"],
			}
			for _, variables := range []map[string]string{workflow.Env, step.Env} {
				for name, value := range variables {
					env[name] = context.expand(t, value)
					run.hadTheSecret = run.hadTheSecret || strings.Contains(value, "secrets.")
				}
			}

			switch action, _, _ := strings.Cut(step.Uses, "@"); action {
			case "actions/checkout":
				ref := context.expand(t, step.With.Ref)
				if e.isClose && ref == "" {
					t.Fatal("a closed pull request may have no merge ref")
				}
				r.startJob("merge", 0)
				r.run("git checkout --quiet "+cmp.Or(ref, "merge"), nil)
			case "actions/cache":
				paths := strings.Fields(step.With.Path)
				r.copyCache(paths, false)
				cached = append(cached, paths...)
			case "":
				log, err := r.tryIn(r.checkout, step.Run, env)
				run.log += log
				context["steps."+step.ID+".outcome"] = "success"
				if err != nil {
					run.failed = true
					context["steps."+step.ID+".outcome"] = "failure"
				}

				outputs, _ := os.ReadFile(output) // absent if the step has none
				for line := range strings.FieldsSeq(string(outputs)) {
					name, value, _ := strings.Cut(line, "=")
					context["steps."+step.ID+".outputs."+name] = value
				}
			}
		}

		r.saveCacheOnce(cached)
		r.runIn(temp, "! grep -rq client-key-data .", nil)
		return run
	})
}

// newGitHubContext offers the secret even to a fork, as a private repository's settings may.
func newGitHubContext(e requestEvent) ciContext {
	context := ciContext{
		"github.token": "token", "github.repository": "team/shop", "github.event.action": "synchronize",
		"github.event_name":                             "pull_request",
		"github.event.pull_request.number":              "7",
		"github.event.pull_request.head.sha":            e.commit,
		"github.event.pull_request.head.repo.full_name": "team/shop",
		"secrets.PREVIEW_KUBECONFIG":                    e.kubeconfig,
		"vars.PREVIEW_CHANGED_ONLY":                     formatCondition(e.isChangedOnly),
	}
	if !e.isDisabled {
		context["vars.PREVIEW_ENV"] = "staging"
	}
	if e.isClose {
		context["github.event.action"] = "closed"
	}
	if e.isFork {
		context["github.event.pull_request.head.repo.full_name"] = "ann/shop"
	}
	return context
}

// TestTemplateGitLabPreviews evaluates the jobs' rules, and gives the secrets only to jobs
// in their environment scope. A fork's pipeline runs in the parent project.
func TestTemplateGitLabPreviews(t *testing.T) {
	jobs := readExample[map[string]struct {
		Variables   map[string]string
		Rules       []struct{ If, When string }
		Cache       struct{ Paths []string }
		Artifacts   struct{ Paths []string }
		Script      []string
		Environment struct {
			Name   string
			OnStop string `json:"on_stop"`
		}
	}](t, "review/gitlab.yaml")
	r := newPreviewRunner(t, jobs["writ-review"].Variables["WRIT_VERSION"])
	testenv.RequireProgram(t, "buildah") // or else the job would install it

	checkPreviews(r, "mr-7", func(api string, e requestEvent) (run requestRun) {
		names := []string{"writ-review", "writ-preview"}
		if e.isClose {
			names = []string{jobs["writ-preview"].Environment.OnStop}
		}

		temp := t.TempDir()
		for _, name := range names {
			job := jobs[name]
			env := newGitLabVariables(r, api, e)
			for name, value := range job.Variables {
				env[name] = strings.ReplaceAll(value, "$CI_PROJECT_DIR", r.checkout)
			}
			if env.evaluate(t, job.Rules[0].If) == "" || run.failed && job.Rules[0].When != "always" {
				continue
			}

			if strings.HasPrefix(job.Environment.Name, "writ-preview/") {
				run.hadTheSecret = true
				env["WRIT_TOKEN"] = "token"
			}
			if env["WRIT_TOKEN"] != "" && e.kubeconfig != "" {
				env["PREVIEW_KUBECONFIG"] = filepath.Join(temp, "kubeconfig")
				r.runIn(temp, "printenv TEXT > kubeconfig", map[string]string{"TEXT": e.kubeconfig})
			}

			r.startJob("change", 0)
			if env["GIT_STRATEGY"] == "none" {
				r.run("rm -rf .git config", nil)
			}
			r.copyCache(job.Cache.Paths, false)
			r.run(fmt.Sprintf("mkdir -p '%s/artifacts'; cp -rT '%[1]s/artifacts' .", temp), nil)

			env["TMPDIR"] = temp
			log, err := r.tryIn(r.checkout, strings.Join(job.Script, "\n"), env)
			run.log += log
			run.failed = run.failed || err != nil

			r.saveCacheOnce(job.Cache.Paths)
			for _, path := range job.Artifacts.Paths {
				r.run(fmt.Sprintf("if [ -e '%s' ]; then cp '%[1]s' '%s/artifacts'; fi", path, temp), nil)
			}
		}
		return run
	})
}

// TestTemplateGitLabStopKeepsDirectoryName covers a project at the top of its repository, whose
// default name is that of the directory.
func TestTemplateGitLabStopKeepsDirectoryName(t *testing.T) {
	job := readExample[map[string]struct{ Script []string }](t, "review/gitlab.yaml")["writ-preview-stop"]
	r := newPreviewRunner(t, "")
	r.startJob("change", 0)

	checkOut := job.Script[2:] // the others define functions and install Writ
	script := `remove_copy() { basename "$PWD"; }` + "\n" + strings.Join(checkOut, "\n")
	env := map[string]string{"TMPDIR": t.TempDir(), "CI_REPOSITORY_URL": r.repo.URL(), "CI_COMMIT_SHA": r.forkPoint}
	if out := r.run(script, env); !strings.HasSuffix("\n"+out, "\n"+filepath.Base(r.checkout)+"\n") {
		t.Errorf("the copy is removed from another directory than %s:\n%s", filepath.Base(r.checkout), out)
	}
}

func newGitLabVariables(r *ciRunner, api string, e requestEvent) ciContext {
	variables := ciContext{
		"CI_PIPELINE_SOURCE": "merge_request_event", "WRIT_REVIEW": "true", "CI_API_V4_URL": api, "CI_REPOSITORY_URL": r.repo.URL(),
		"CI_PROJECT_ID": "5", "CI_MERGE_REQUEST_PROJECT_ID": "5", "CI_MERGE_REQUEST_SOURCE_PROJECT_ID": "5", "CI_MERGE_REQUEST_IID": "7",
		"CI_MERGE_REQUEST_EVENT_TYPE": "detached", "CI_MERGE_REQUEST_DIFF_BASE_SHA": r.forkPoint, "CI_COMMIT_SHA": e.commit,
		"PREVIEW_CHANGED_ONLY": formatCondition(e.isChangedOnly),
	}
	if !e.isDisabled {
		variables["PREVIEW_ENV"] = "staging"
	}
	if e.isFork {
		variables["CI_MERGE_REQUEST_SOURCE_PROJECT_ID"] = "6"
	}
	return variables
}

// saveCacheOnce keeps the binaries that the first job has installed.
func (r *ciRunner) saveCacheOnce(paths []string) {
	if _, err := os.Stat(r.saved); err != nil {
		r.copyCache(paths, true)
	}
}
