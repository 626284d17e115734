package main

import (
	"encoding/base64"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

// deliveryProgram has a Deployment that becomes ready without nodes.
const deliveryProgram = `package shop

_image: string @tag(image_web)

web: {
	apiVersion: "apps/v1"
	kind:       "Deployment"
	metadata: name: "web"
	spec: {
		replicas: 0
		selector: matchLabels: app: "web"
		template: metadata: labels: app: "web"
		template: spec: containers: [{name: "web", image: _image}]
	}
}
`

// deliverySettings is a writ.yaml. Its argument is the registry's address.
const deliverySettings = `name: shop
images:
  web: {context: ../web}
environments:
  staging: {registry: %[1]s/team}
  prod: {registry: %[1]s/team}
`

// pushEvent is a push to main.
type pushEvent struct{ before, after string }

// pipelineRun is the result of all jobs of a push.
type pipelineRun struct {
	log    string
	failed bool
}

// delivery is a repository with a delivery template, and a cluster for each environment.
// Its jobs find this version of Writ in their cache. TestTemplatesInstallOneVersion covers the pinned version.
type delivery struct {
	*ciRunner
	forge *forge
	// kubeconfigs has an entry for each environment. No job gets them.
	kubeconfigs map[string]string
	// buildLog gets a line for each run of the builder.
	buildLog string

	// runPipeline emulates a CI service. runAfterRevert does what the manual says to do after
	// a revert of staging's pin, to update the promotion.
	runPipeline    func(pushEvent) pipelineRun
	runAfterRevert func() pipelineRun
}

func newDelivery(t *testing.T) *delivery {
	r := newEmptyCIRunner(t, "")
	testenv.RequireProgram(t, "jq")
	buildah := testenv.RequireProgram(t, "buildah")

	dir := t.TempDir()
	d := &delivery{ciRunner: r, forge: startForge(t, r.repo), buildLog: filepath.Join(dir, "builds")}
	d.kubeconfigs = map[string]string{"staging": harness.StartWritServer(t), "prod": harness.StartWritServer(t)}

	storage := filepath.Join(dir, "storage.conf")
	harness.WriteFile(t, storage, fmt.Sprintf("[storage]\ndriver = \"vfs\"\ngraphroot = \"%s/graph\"\nrunroot = \"%[1]s/run\"\n", dir))
	harness.WriteFile(t, d.buildLog, "")
	writeShellProgram(t, filepath.Join(dir, "bin", "buildah"), fmt.Sprintf(`echo "$*" >> '%s'; exec '%s' "$@"`, d.buildLog, buildah))

	path := strings.TrimSpace(r.runIn(dir, "printenv PATH", nil))
	r.env = append(r.env, "PATH="+filepath.Join(dir, "bin")+":"+path, "TMPDIR="+dir, "WRIT_BUILDER=buildah", "CONTAINERS_STORAGE_CONF="+storage,
		"GIT_ALLOW_PROTOCOL=file:https", "GIT_SSL_CAINFO="+d.forge.caFile, "GIT_TERMINAL_PROMPT=0")
	return d
}

func writeShellProgram(t *testing.T, name, script string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(name, []byte("#!/bin/sh\n"+script+"\n"), 0o755); err != nil {
		t.Fatal(err)
	}
}

// checkOut gives a job a fresh machine, and clones from the Git server. Depth 0 is all history.
func (d *delivery) checkOut(url, revision, depth string) {
	d.t.Helper()
	d.runIn(d.repo.Dir, `
		rm -rf "$HOME" "$CHECKOUT"
		mkdir "$HOME"
		git clone --quiet --no-single-branch ${DEPTH:+--depth "$DEPTH"} "$URL" "$CHECKOUT"
		git -C "$CHECKOUT" checkout --quiet "$REVISION"`,
		map[string]string{"CHECKOUT": d.checkout, "URL": url, "REVISION": revision, "DEPTH": strings.TrimPrefix(depth, "0")})
}

// restoreBinary emulates a cache that has Writ at the given path.
func (d *delivery) restoreBinary(name string) {
	writeShellProgram(d.t, name, fmt.Sprintf(`exec '%s' "$@"`, filepath.Join(harness.BinDir, "writ")))
}

// runScript adds a job's script to run, and checks that the job had no access to a cluster.
func (d *delivery) runScript(run *pipelineRun, script string, env map[string]string) {
	d.t.Helper()
	log, err := d.tryIn(d.checkout, script, env)
	run.log += log
	run.failed = run.failed || err != nil

	if found, err := d.tryIn(d.checkout, `env | grep KUBECONFIG= || grep -rlI client-key-data . "$HOME"`, env); err == nil {
		d.t.Fatalf("a job has cluster credentials:\n%s", found)
	}
}

// pull updates the developer's clone, and returns the tip of main.
func (d *delivery) pull() string {
	d.repo.Git("fetch", "--quiet", "origin")
	d.repo.Git("reset", "--quiet", "--hard", "origin/main")
	return d.repo.Git("rev-parse", "HEAD")
}

// pushAfter runs a Git command on the tip of main, and pushes the result.
func (d *delivery) pushAfter(args ...string) pushEvent {
	before := d.pull()
	d.repo.Git(args...)
	d.repo.Git("push", "--quiet", "origin", "main")
	return pushEvent{before: before, after: d.pull()}
}

// pushFile commits one file. The subject would end the job if a template ran it as a command.
func (d *delivery) pushFile(name, text string) pushEvent {
	before := d.pull()
	harness.WriteFile(d.t, filepath.Join(d.repo.Dir, name), text)
	d.repo.Git("add", name)
	d.repo.Git("commit", "--quiet", "--message", `Change "$(exit 1)"; exit 1`)
	d.repo.Git("push", "--quiet", "origin", "main")
	return pushEvent{before: before, after: d.pull()}
}

func (d *delivery) mustRunPipeline(step string, e pushEvent) {
	d.t.Helper()
	if run := d.runPipeline(e); run.failed {
		d.t.Fatalf("%s: the pipeline failed:\n%s", step, run.log)
	}
}

// checkBuildsNothing runs a pipeline that must neither run the builder nor add a commit to main.
func (d *delivery) checkBuildsNothing(step string, e pushEvent) {
	d.t.Helper()
	harness.WriteFile(d.t, d.buildLog, "")
	tip := d.pull()

	d.mustRunPipeline(step, e)
	if builds := d.readFile(d.buildLog); builds != "" || d.pull() != tip {
		d.t.Fatalf("%s: main moved from %s to %s, and the builder ran with %q", step, tip, d.pull(), builds)
	}
}

// checkFailure runs a pipeline that must fail with a message, and leave main as it was.
func (d *delivery) checkFailure(step string, e pushEvent, pattern string) {
	d.t.Helper()
	tip := d.pull()

	run := d.runPipeline(e)
	if !run.failed || !regexp.MustCompile(pattern).MatchString(run.log) || d.pull() != tip {
		d.t.Fatalf("%s: want a failure with %q and main at %s; got failure %t and main at %s:\n%s", step, pattern, tip, run.failed, d.pull(), run.log)
	}
}

func (d *delivery) readFile(name string) string {
	d.t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		d.t.Fatal(err)
	}
	return string(text)
}

// addSource makes an environment's cluster follow main.
func (d *delivery) addSource(environment string) {
	d.t.Helper()
	dir := d.t.TempDir()
	secret := fmt.Sprintf("{apiVersion: v1, kind: Secret, metadata: {name: git}, stringData: {ca.crt: %q}}\n", d.readFile(d.forge.caFile))
	harness.WriteFile(d.t, filepath.Join(dir, "secret.yaml"), secret)
	harness.WriteFile(d.t, filepath.Join(dir, "writ.yaml"), "name: git\n")

	kubeconfig := d.kubeconfigs[environment]
	harness.MustRunWrit(d.t, kubeconfig, "apply", dir, "--yes")
	harness.MustRunWrit(d.t, kubeconfig, "sync", "add", "shop", d.forge.gitURL, "--path", "config", "--env", environment, "--secret", "git")
}

// syncImage syncs an environment's cluster, and returns the image of its Deployment.
func (d *delivery) syncImage(environment string) string {
	d.t.Helper()
	kubeconfig := d.kubeconfigs[environment]
	harness.MustRunWrit(d.t, kubeconfig, "sync", "now", "shop")

	live := harness.MustRunWrit(d.t, kubeconfig, "get", "deployment", "web", "-o", "yaml")
	image := regexp.MustCompile(regexp.QuoteMeta(d.forge.registry) + `/team/shop-web@sha256:[0-9a-f]{64}`).FindString(live)
	if image == "" {
		d.t.Fatalf("%s runs no image from the registry:\n%s", environment, live)
	}
	return image
}

// checkPage checks that an environment runs an image that the registry has, with the given page in it.
func (d *delivery) checkPage(step, environment, want string) (image string) {
	d.t.Helper()
	image = d.syncImage(environment)
	_, digest, _ := strings.Cut(image, "@")

	got := d.runIn(d.repo.Dir, `
		download() { curl --fail --silent --show-error --user "ci:$TOKEN" "$REPOSITORY/$1" "${@:2}"; }
		layer=$(download "manifests/$DIGEST" --header "Accept: $TYPES" | jq --raw-output '.layers[-1].digest')
		download "blobs/$layer" | tar --extract --gzip --to-stdout`,
		map[string]string{
			"TOKEN": forgeToken, "REPOSITORY": "http://" + d.forge.registry + "/v2/team/shop-web", "DIGEST": digest,
			"TYPES": "application/vnd.oci.image.manifest.v1+json, application/vnd.docker.distribution.manifest.v2+json",
		})
	if got != want {
		d.t.Fatalf("%s: %s runs %s with the page %q, want %q", step, environment, image, got, want)
	}
	return image
}

// checkPromotion checks that one request is open, that it changes only production's pins, and
// that its description names the source commit. It returns the commit of the request's branch.
func (d *delivery) checkPromotion(step, source string) string {
	d.t.Helper()
	open := d.forge.listOpenRequests()
	if len(open) != 1 || open[0].Base != "main" || open[0].Title == "" || !strings.Contains(open[0].Body, source[:7]) {
		d.t.Fatalf("%s: want one request that promotes %s, got %+v", step, source, open)
	}

	d.pull()
	head := d.repo.Git("rev-parse", "origin/"+open[0].Head)
	if files := d.repo.Git("diff", "--name-only", "main..."+head); files != "config/writ.prod.pins" {
		d.t.Fatalf("%s: the request changes %q", step, files)
	}
	return head
}

func (d *delivery) mergePromotion(head string) pushEvent {
	d.forge.closeRequests()
	return d.pushAfter("merge", "--quiet", "--no-ff", "--no-edit", head)
}

// checkDelivery takes code changes to staging and to production, and back.
func (d *delivery) checkDelivery() {
	t := d.t
	d.repo.Commit(map[string]string{
		"config/writ.yaml": fmt.Sprintf(deliverySettings, d.forge.registry),
		"config/web.cue":   deliveryProgram,
		"web/Dockerfile":   "FROM scratch\nCOPY page /\n",
	})
	d.repo.Git("push", "--quiet", "origin", "main")

	first := d.pushFile("web/page", "one")
	d.mustRunPipeline("first version", first)
	if d.readFile(d.buildLog) == "" {
		t.Fatal("the builder did not run")
	}
	d.checkBuildsNothing("first promotion", d.mergePromotion(d.checkPromotion("first version", first.after)))
	d.addSource("staging")
	d.addSource("prod")
	oldImage := d.checkPage("first promotion", "prod", "one")

	// A code change reaches staging, and waits for production.
	second := d.pushFile("web/page", "two")
	d.mustRunPipeline("code change", second)
	pin := pushEvent{before: second.after, after: d.pull()}
	newImage := d.checkPage("code change", "staging", "two")
	d.checkPage("code change", "prod", "one")
	promotion := d.checkPromotion("code change", second.after)

	d.checkBuildsNothing("pin commit", pin)
	d.checkBuildsNothing("unrelated change", d.pushFile("README", "shop\n"))
	if head := d.checkPromotion("unrelated change", second.after); head != promotion {
		t.Errorf("an unchanged promotion was pushed again, as %s", head)
	}

	merge := d.mergePromotion(promotion)
	d.checkBuildsNothing("promotion", merge)
	if image := d.syncImage("prod"); image != newImage {
		t.Fatalf("production runs %s, and staging %s", image, newImage)
	}

	// The code stays, so a pipeline that built after a revert would pin the new version again.
	d.checkBuildsNothing("revert in production", d.pushAfter("revert", "--no-edit", "--mainline", "1", merge.after))
	if image := d.syncImage("prod"); image != oldImage {
		t.Fatalf("production runs %s after the revert, want %s", image, oldImage)
	}
	if run := d.runAfterRevert(); run.failed {
		t.Fatalf("the promotion was not updated:\n%s", run.log)
	}
	d.checkPromotion("revert in production", second.after)

	d.checkBuildsNothing("revert in staging", d.pushAfter("revert", "--no-edit", pin.after))
	if image := d.syncImage("staging"); image != oldImage {
		t.Fatalf("staging runs %s after the revert, want %s", image, oldImage)
	}
	if run := d.runAfterRevert(); run.failed || len(d.forge.listOpenRequests()) > 0 {
		t.Fatalf("with nothing to promote, the open requests are %+v:\n%s", d.forge.listOpenRequests(), run.log)
	}

	d.checkFaults()
}

// checkFaults covers pushes that are cut off or rejected, and pipelines that finish in the wrong order.
func (d *delivery) checkFaults() {
	earlier := d.pushFile("web/page", "three")
	d.forge.cutsUploads.Store(true)
	d.checkFailure("upload that is cut off", earlier, "error: push image web")
	d.forge.cutsUploads.Store(false)

	d.forge.cutsPushes.Store(true)
	d.checkFailure("Git push that is cut off", earlier, "The pin was not pushed")
	d.forge.cutsPushes.Store(false)
	d.checkPage("pushes that are cut off", "staging", "one")

	// Another commit reaches main while the job pushes its pin.
	later := d.pushFile("web/page", "four")
	other := d.repo.Commit(map[string]string{"README": "another commit\n"})
	pushOther := func() {
		if out, err := d.tryIn(d.repo.Dir, "git push --quiet origin main", nil); err != nil {
			d.t.Errorf("push another commit: %v\n%s", err, out)
		}
	}
	d.forge.beforePush.Store(&pushOther)
	d.mustRunPipeline("rejected push", later)
	if parent := d.repo.Git("rev-parse", d.pull()+"^"); parent != other {
		d.t.Fatalf("the pin's parent is %s, want the other commit %s", parent, other)
	}

	d.checkFailure("late pipeline", earlier, "error: .* newer than commit "+earlier.after[:7])
	d.checkPage("late pipeline", "staging", "four")
	d.checkPromotion("late pipeline", later.after)

	// The later of two commits restores the pinned code, so its pipeline leaves no new pin.
	undone := d.pushFile("web/page", "mistake")
	d.checkBuildsNothing("undone change", d.pushFile("web/page", "four"))
	d.checkFailure("late pipeline of an undone change", undone, "error: .* newer than commit "+undone.after[:7])

	// A newer pin replaces the open promotion.
	last := d.pushFile("web/page", "five")
	d.mustRunPipeline("second pin", last)
	d.mergePromotion(d.checkPromotion("second pin", last.after))
	d.checkPage("second pin", "prod", "five")
}

// gitHubWorkflow has the fields that the delivery tests emulate.
type gitHubWorkflow struct {
	On struct {
		Push struct {
			Branches    []string
			PathsIgnore []string `json:"paths-ignore"`
		}
	} `json:"true"` // YAML 1.1 reads the key "on" as a Boolean
	Env  map[string]string
	Jobs map[string]gitHubJob
}

type gitHubJob struct {
	If          string
	Permissions map[string]string
	Steps       []struct {
		Uses, Run string
		Env       map[string]string
		With      struct {
			Ref, Token, Path, Key, Username, Password string
			Depth                                     *int `json:"fetch-depth"`
		}
	}
}

// isStartedBy reports whether a push to main that changes the files passes the workflow's filters.
func (w gitHubWorkflow) isStartedBy(files []string) bool {
	toRegexp := strings.NewReplacer("**/", "(.*/)?", "*", "[^/]*", ".", `\.`)
	ignored := regexp.MustCompile("^(" + toRegexp.Replace(strings.Join(w.On.Push.PathsIgnore, "|")) + ")$")
	return slices.Contains(w.On.Push.Branches, "main") && slices.ContainsFunc(files, func(name string) bool { return !ignored.MatchString(name) })
}

// TestTemplateGitHubDelivery ignores [skip ci], and starts runs for the workflow's own pushes too,
// so that only the path filter prevents builds.
func TestTemplateGitHubDelivery(t *testing.T) {
	workflow := readExample[gitHubWorkflow](t, "delivery/github.yaml")
	d := newDelivery(t)
	if workflow.Jobs["pin"].Permissions["packages"] != "write" || workflow.Jobs["promote"].Permissions["packages"] != "read" {
		t.Error("a job lacks its permission for ghcr.io")
	}

	runJobs := func(event, commit string) (run pipelineRun) {
		context := ciContext{"github.event_name": event, "github.sha": commit, "github.token": forgeToken, "github.actor": "ci"}
		for name, value := range workflow.Env {
			context["env."+name] = value
		}

		for _, name := range []string{"pin", "promote"} {
			if context.evaluate(t, workflow.Jobs[name].If) == "" {
				continue
			}
			d.runGitHubJob(&run, workflow.Jobs[name], workflow.Env, context)
			if run.failed {
				context["needs."+name+".result"] = "failure"
			}
		}
		return run
	}
	d.runPipeline = func(e pushEvent) pipelineRun {
		if !workflow.isStartedBy(strings.Fields(d.repo.Git("diff", "--name-only", e.before, e.after))) {
			return pipelineRun{}
		}
		return runJobs("push", e.after)
	}
	d.runAfterRevert = func() pipelineRun { return runJobs("workflow_dispatch", d.pull()) }

	d.checkDelivery()
}

// runGitHubJob runs the job's commands, and emulates its actions.
func (d *delivery) runGitHubJob(run *pipelineRun, job gitHubJob, variables map[string]string, context ciContext) {
	t := d.t
	for _, step := range job.Steps {
		switch action, _, _ := strings.Cut(step.Uses, "@"); action {
		case "actions/checkout":
			revision := context["github.sha"]
			if step.With.Ref != "" {
				revision = context.expand(t, step.With.Ref)
			}
			depth := 1
			if step.With.Depth != nil {
				depth = *step.With.Depth
			}
			url := strings.Replace(d.forge.gitURL, "://", "://ci:"+context.expand(t, step.With.Token)+"@", 1)
			d.checkOut(url, revision, fmt.Sprint(depth))
		case "actions/cache":
			d.restoreBinary(strings.Replace(step.With.Path, "~", d.home, 1))
		case "docker/login-action":
			login := base64.StdEncoding.EncodeToString([]byte(context.expand(t, step.With.Username+":"+step.With.Password)))
			config := fmt.Sprintf(`{"auths": {%q: {"auth": %q}}}`, d.forge.registry, login)
			d.run("mkdir ~/.docker; printenv TEXT > ~/.docker/config.json", map[string]string{"TEXT": config})
		case "":
			if strings.Contains(step.Run, "${{") {
				t.Fatalf("an expression would put its text into a command:\n%s", step.Run)
			}

			env := map[string]string{
				"GITHUB_SHA": context["github.sha"], "GITHUB_API_URL": d.forge.apiURL, "RUNNER_TEMP": t.TempDir(),
				"GITHUB_REPOSITORY": "team/shop", "GITHUB_REPOSITORY_OWNER": "team",
			}
			maps.Copy(env, variables)
			for name, value := range step.Env {
				env[name] = context.expand(t, value)
			}

			d.runScript(run, step.Run, env)
			if run.failed {
				return
			}
		}
	}
}

// TestTemplateGitLabDelivery ignores [skip ci], which a merged promotion and a revert do not have.
func TestTemplateGitLabDelivery(t *testing.T) {
	jobs := readExample[map[string]struct {
		Variables map[string]string
		Rules     []struct{ If string }
		Script    []string
	}](t, "delivery/gitlab.yaml")
	d := newDelivery(t)

	d.runPipeline = func(e pushEvent) (run pipelineRun) {
		for _, name := range []string{"writ-pin", "writ-promote"} {
			job := jobs[name]
			env := ciContext{
				"CI_PIPELINE_SOURCE": "push", "CI_COMMIT_BRANCH": "main", "CI_DEFAULT_BRANCH": "main",
				"CI_COMMIT_BEFORE_SHA": e.before, "CI_COMMIT_SHA": e.after,
				"CI_SERVER_PROTOCOL": "https", "CI_SERVER_HOST": "gitlab.example", "CI_API_V4_URL": d.forge.apiURL,
				"CI_PROJECT_ID": "5", "CI_PROJECT_URL": strings.TrimSuffix(d.forge.gitURL, ".git"), "CI_PROJECT_DIR": d.checkout,
				"CI_REGISTRY": d.forge.registry, "CI_REGISTRY_USER": "ci", "CI_REGISTRY_PASSWORD": forgeToken,
				"WRIT_PUSH_TOKEN": forgeToken,
			}
			for name, value := range job.Variables {
				env[name] = os.Expand(value, func(name string) string { return env[name] })
			}
			if run.failed || env.evaluate(t, job.Rules[0].If) == "" {
				continue
			}

			d.checkOut(d.forge.gitURL, e.after, env["GIT_DEPTH"])
			d.restoreBinary(filepath.Join(env["GOBIN"], "writ"))
			d.runScript(&run, strings.Join(job.Script, "\n"), env)
		}
		return run
	}
	d.runAfterRevert = func() pipelineRun { return pipelineRun{} } // the revert's own pipeline has updated the promotion

	d.checkDelivery()
}

// TestTemplatesInstallOneVersion checks that the default branch of the GitHub review fills the cache
// that all other jobs read, with a version that can pin images.
func TestTemplatesInstallOneVersion(t *testing.T) {
	review := readExample[gitHubWorkflow](t, "review/github.yaml")
	version := review.Env["WRIT_VERSION"]
	r := newEmptyCIRunner(t, version)

	for _, name := range []string{"review/gitlab.yaml", "delivery/github.yaml", "delivery/gitlab.yaml"} {
		text, err := os.ReadFile(harness.FindSource("examples/" + name))
		if err != nil {
			t.Fatal(err)
		}
		if got := regexp.MustCompile(`WRIT_VERSION: (\S+)`).FindAllSubmatch(text, -1); len(got) != 1 || string(got[0][1]) != version {
			t.Errorf("%s names the versions %q, want %s once", name, got, version)
		}
	}

	push := ciContext{"github.event_name": "push"}
	filler := review.Jobs["cache"]
	if !review.isStartedBy([]string{"README"}) || push.evaluate(t, filler.If) == "" || push.evaluate(t, review.Jobs["review"].If) != "" {
		t.Error("a push to main must run the job cache, and no review")
	}

	delivery := readExample[gitHubWorkflow](t, "delivery/github.yaml")
	for _, job := range []gitHubJob{review.Jobs["review"], delivery.Jobs["pin"], delivery.Jobs["promote"]} {
		if got, want := job.findBinaryKey(), filler.findBinaryKey(); got != want || want == "" {
			t.Errorf("a job reads the binary from the cache %q, and the default branch fills %q", got, want)
		}
	}

	for _, step := range filler.Steps {
		r.runIn(r.repo.Dir, step.Run, map[string]string{"WRIT_VERSION": version})
	}
	if help := r.runIn(r.repo.Dir, "~/go/bin/writ image pin --help", nil); !strings.Contains(help, "--revision") {
		t.Errorf("version %s cannot pin images:\n%s", version, help)
	}
}

// findBinaryKey returns the key of the cache that holds just Writ's binary, or "".
func (job gitHubJob) findBinaryKey() string {
	for _, step := range job.Steps {
		if step.With.Path == "~/go/bin/writ" {
			return step.With.Key
		}
	}
	return ""
}
