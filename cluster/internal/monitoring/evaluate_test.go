package monitoring

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/writ-dev/writ/cluster/api"
)

func TestAlertLifecycle(t *testing.T) {
	f := newFixture(t)
	f.addPod("a", "web", `Errors: {expr: "errors > 1", for: 30s, summary: "{{ $value }} in {{ $labels.kind }}"}`)
	f.addPod("a", "other", "")
	f.serve("a/other", "errors 9\n")
	f.create(api.DependencyKind, "a", "db", `spec: {consumer: {kind: Pod, name: web}, target: {service: {name: db}}}`)
	f.setStatus(api.DependencyKind, "a", "db", `phase: Pending, conditions: [{type: Ready, status: "False", reason: R, message: 0/1 ready, lastTransitionTime: "2020-01-01T00:00:00Z"}]`)
	f.create(api.ReleaseKind, "a", "shop", `spec: {revision: 1, digest: d, appliedAt: "2020-01-01T00:00:00Z", inventory: [{group: writ.dev, kind: Monitor, namespace: a, name: web, origin: "web.cue:1:1", uid: `+
		f.getUID(api.MonitorKind, "a", "web")+`}], alertOrigins: {a/web/Errors: "web.cue:7:2"}}`)
	f.create(api.ReleaseKind, "b", "forged", `spec: {revision: 1, digest: d, appliedAt: "2020-01-01T00:00:00Z", inventory: [{group: writ.dev, kind: Monitor, namespace: a, name: web, uid: x}], alertOrigins: {a/web/Errors: forged}}`)
	f.runRounds(1)
	f.expectAlerts("a")
	f.serve("a/web", "errors{kind=\"x\x1b\"} 2\n")
	f.runRounds(2)
	f.expectAlerts("a", "Errors Pod/web pending")
	f.runRounds(1)
	f.expectEvent("a", api.ReasonAlertFiring, "Errors: 2 in x  (web.cue:7:2); failing dependency db: 0/1 ready")

	before := f.listAlerts("a")[0]
	f.open(f.o) // as after kill -9
	f.runRounds(1)
	if after := f.listAlerts("a")[0]; after.State != api.AlertFiring || !after.FiredAt.Equal(before.FiredAt) {
		t.Errorf("after a restart got %+v, want %+v", after, before)
	}
	f.serve("a/web", "errors 0\n")
	f.runRounds(1)
	f.expectAlerts("a")
	f.expectEvent("a", api.ReasonAlertResolved, "Errors")
}

func (f *fixture) getUID(k api.Kind, namespace, name string) string {
	o, err := f.client.Get(f.t.Context(), k.Key(namespace, name))
	f.check(err)
	return o.Meta().UID
}

func TestDefaultAlerts(t *testing.T) {
	f := newFixture(t)
	const crashing = "restartCount: 3, state: {waiting: {reason: CrashLoopBackOff}}"
	for name, status := range map[string]string{
		"crash": crashing, "once": strings.Replace(crashing, "3", "1", 1), "recovered": "restartCount: 9, state: {running: {}}",
		"oom": fmt.Sprintf("state: {running: {}}, lastState: {terminated: {exitCode: 137, reason: OOMKilled, finishedAt: %q}}", f.now.Format(time.RFC3339)),
	} {
		f.addPod("a", name, "")
		f.setContainer("a", name, status)
	}
	f.addPod("a", "quiet", "CrashLoop: {disabled: true}")
	f.setContainer("a", "quiet", crashing)
	const template = `selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: {containers: [{name: main, image: v1}]}}`
	f.create(api.Deployment, "a", "down", "spec: {"+template+"}")
	f.create(api.StatefulSet, "a", "stopped", "spec: {replicas: 0, "+template+"}")
	f.create(api.SourceKind, "b", "repo", `spec: {repo: "https://git.invalid/x"}`)
	f.setStatus(api.SourceKind, "b", "repo", `failures: 1, conditions: [{type: Ready, status: "False", reason: RenderFailed, message: conflicting values hunter2, lastTransitionTime: "2020-01-01T00:00:00Z"}]`)
	f.create(api.Pod, "b", "db", `spec: {nodeName: n1, containers: [{name: main, image: v1}], volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]}`)
	full := api.DiskSpace{FreeBytes: 1 << 30, TotalBytes: 20 << 30}
	f.reports = map[string]api.MetricsReport{"n1": {Disk: full, VolumeDisk: full}}
	f.runRounds(9)
	f.expectAlerts("", "DiskFull  firing", "NodeUnreachable  firing",
		"WorkloadUnavailable Deployment/down firing", "CrashLoop Pod/crash firing", "OOMKilled Pod/oom firing", "SyncFailed  firing", "VolumeFull Pod/db firing")
	f.expectEvent("b", api.ReasonAlertFiring, "Source repo fails to sync: RenderFailed; see 'writ sync status repo -n b'")
	if alerts := fmt.Sprint(f.listAlerts("b")); strings.Contains(alerts, "hunter2") {
		t.Errorf("an alert quotes the error of a sync: %s", alerts)
	}
	f.setContainer("a", "oom", "state: {running: {}}") // as if a new pod had replaced it
	f.runRounds(2)
	f.expectAlerts("a", "WorkloadUnavailable Deployment/down firing", "CrashLoop Pod/crash firing", "OOMKilled Pod/oom firing")
	f.runRounds(30)
	f.expectAlerts("a", "WorkloadUnavailable Deployment/down firing", "CrashLoop Pod/crash firing")
}

func TestFailingRuleIsReportedAndKeepsItsAlerts(t *testing.T) {
	f := newFixture(t)
	f.addPod("a", "web", `Each: {expr: item}`)
	f.serve("a/web", "item 1\n")
	f.runRounds(1)
	var many strings.Builder
	for i := range 101 {
		fmt.Fprintf(&many, "item{i=\"%d\"} 1\n", i)
	}
	f.serve("a/web", many.String())
	f.runRounds(1)
	f.expectAlerts("a", "Each Pod/web firing", "RuleFailed Pod/web firing")
	f.expectEvent("a", api.ReasonAlertFiring, "101 series, and the limit is 100")
}

func TestWebhookGetsEachChangeAfterFailures(t *testing.T) {
	var got []string
	status := http.StatusFound
	hook := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var m webhookMessage
		if _ = json.NewDecoder(r.Body).Decode(&m); status == http.StatusOK {
			got = append(got, m.Status+" "+m.Text)
		}
		w.Header().Set("Location", "/login")
		w.WriteHeader(status)
	}))
	defer hook.Close()
	f := newFixture(t, hook.URL+"/secret")
	f.addPod("a", "web", `Bad: {expr: bad, summary: "<!channel>"}`)
	f.serve("a/web", "bad 1\n")
	step := func() {
		f.runRounds(1)
		f.sendAlerts(t.Context(), f.receivers[0])
	}
	step()
	f.runRounds(1)
	f.expectAlerts("", "DeliveryFailed  firing", "Bad Pod/web firing")
	if summary := f.listAlerts("")[0].Summary; !strings.Contains(summary, "status 302") || strings.Contains(summary, "secret") {
		t.Errorf("got the summary %q", summary)
	}
	status = http.StatusOK
	step()
	step()
	got = nil
	step()
	f.serve("a/web", "")
	step()
	step()
	if want := []string{"resolved [resolved] a/Pod/web: Bad: &lt;!channel&gt;\n"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
