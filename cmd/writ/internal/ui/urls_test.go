package ui

import (
	"strings"
	"testing"

	"github.com/writ-dev/writ/cluster/api"
)

func TestPagesLinkToTheApplication(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.create(formatDeployment("default", "web", 1, "image: a"), formatDeployment("default", "worker", 1, "image: a"),
		`{apiVersion: v1, kind: Service, metadata: {name: front, namespace: default}, spec: {selector: {app: web}, ports: [{port: 80}]}}`)
	root := f.start(Options{ListURLs: func() []URL {
		return []URL{
			{Address: "http://web.localhost:8080/", Note: "<i>", Service: api.Service.Key("default", "front")},
			{Address: "127.0.0.1:5432"},
		}
	}})

	const link = `<a href="http://web.localhost:8080/"`
	expect(t, get(root+"?section=urls"), link, "127.0.0.1:5432", `!href="127.0.0.1`, "!<i>")
	expect(t, get(root+"default/Deployment/web?section=urls"), link, "!5432")
	expect(t, get(root+"default/Deployment/worker?section=urls"), "!<table", "!Unavailable")
}

func TestFailingWorkloadShowsItsCrashFirst(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	const pod = `{apiVersion: v1, kind: Pod, metadata: {name: p, namespace: default}, spec: {nodeName: one, containers: [{name: c, image: a}]}`
	f.create(pod + "}")
	f.answer("/pods/p/log", 200, "server.js:21\n<i>SyntaxError\n")
	root := f.start(Options{})
	expect(t, get(root+"default/Pod/p?section=failure"), "!<table")

	must(f.client.UpdateStatus(t.Context(), parseObject(pod+`, status: {phase: Running, containerStatuses: [
  {name: c, image: a, imageID: a, ready: false, restartCount: 1, state: {waiting: {reason: CrashLoopBackOff}}, lastState: {terminated: {exitCode: 1}}}]}}`)))
	expect(t, get(root+"default/Pod/p?section=failure"), "exit code 1", "server.js:21", "&lt;i&gt;SyntaxError")

	_, main, _ := strings.Cut(get(root+"default/Pod/p"), "<main>")
	_, first, _ := strings.Cut(main, "<section ")
	if !strings.HasPrefix(first, `id="failure"`) {
		t.Errorf("the first section is %.30s", first)
	}
}
