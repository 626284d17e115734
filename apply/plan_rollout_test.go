package apply_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/cluster/api"
)

func TestCapacityIncludesSidecars(t *testing.T) {
	requests := `,"resources":{"requests":{"cpu":"500m"}}`
	sidecar := `}],"initContainers":[{"name":"proxy","image":"proxy:1","restartPolicy":"Always"` + requests
	p := newWorld(t).plan(bundle(t, deployment("web", "web:1", requests+sidecar)))
	if len(p.Capacity) != 1 || p.Capacity[0].After != "2" {
		t.Errorf("capacity is %+v, want 2 CPUs", p.Capacity)
	}
}

func TestRollouts(t *testing.T) {
	w := newWorld(t)
	requests := `,"resources":{"requests":{"cpu":"500m","memory":"64Mi"}}`
	reader := annotateDocument(deployment("api", "api:1", readsSettings+requests), api.AnnotationSkipDefaults, "restart")
	w.apply(bundle(t, configMap("settings", "k", "1"), deployment("web", "web:1", requests), reader, deployment("old", "old:1", "")))
	more := strings.Replace(reader, `"replicas":2`, `"replicas":3`, 1)
	p := w.plan(bundle(t, configMap("settings", "k", "2"), deployment("web", "web:2", requests), more, deployment("new", "new:1", "")))
	var got []string
	for _, r := range p.Rollouts {
		got = append(got, fmt.Sprintf("%s +%d -%d %s", r.Key.Name, r.Starts, r.Stops, r.Path))
	}
	want := "api +1 -0 \nnew +2 -0 \nweb +2 -2 .spec.template.spec.containers[name=main].image\nold +0 -2 "
	if strings.Join(got, "\n") != want {
		t.Errorf("rollouts are\n%s\nwant\n%s", strings.Join(got, "\n"), want)
	}
	if len(p.Capacity) != 2 || p.Capacity[0] != (plan.Capacity{Resource: "cpu", Before: "2", After: "2500m"}) {
		t.Errorf("capacity is %+v", p.Capacity)
	}
	if len(p.Warnings) != 1 || p.Warnings[0] != "ConfigMap default/settings provides environment variables to Deployment.apps default/api: running pods keep the old values until they restart; "+
		"run 'kubectl rollout restart' after the apply, or rename the ConfigMap with each change" {
		t.Errorf("warnings are %q", p.Warnings)
	}
	if text := printPlan(t, p); strings.Contains(text, "pods:") {
		t.Errorf("the short form repeats what its objects say:\n%s", text)
	}

	var out bytes.Buffer
	p.ShowsDetails = true
	if err := p.Print(&out, true); err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{"Deployment.apps default/web: replaces 2 pods with 2, because .spec.template.spec.containers[name=main].image changes", "Deployment.apps default/old: stops 2 pods", "cpu requests: 2 -> 2500m"} {
		if !strings.Contains(out.String(), line) {
			t.Errorf("printed plan lacks %q:\n%s", line, &out)
		}
	}
}

// TestAlike: what happens to many objects alike is shown once.
func TestAlike(t *testing.T) {
	w := newWorld(t)
	many := func(v string) (docs []string) {
		for i := range 9 {
			docs = append(docs, configMap(fmt.Sprintf("c%d", i), "k", v))
		}
		return docs
	}
	one := configMap("other", "k", "1")
	w.apply(bundle(t, append(many("1"), one)...))
	var out bytes.Buffer
	p := w.plan(bundle(t, append(many("2"), configMap("other", "k", "3"))...))
	if err := p.Print(&out, false); err != nil {
		t.Fatal(err)
	}
	text := out.String()
	if strings.Count(text, ".data.k: 1 -> 2") != 1 || !strings.Contains(text, "the same in 8 more: ConfigMap default/c1, ConfigMap default/c2, ConfigMap default/c3 and 5 more") || !strings.Contains(text, ".data.k: 1 -> 3") {
		t.Errorf("printed:\n%s", text)
	}
}

// TestLost: a replacement says what it loses.
func TestLost(t *testing.T) {
	w := newWorld(t)
	w.user = w.with("alice", api.ManagerApply)
	w.apply(bundle(t, deployment("web", "web:1", "")))
	w.change(w.with("controller", api.ManagerSystem), api.Deployment.Key("default", "web"), func(tree map[string]any) {
		tree["metadata"].(map[string]any)["annotations"] = map[string]any{"deployment.kubernetes.io/revision": "1"}
	})
	p := w.plan(bundle(t, strings.ReplaceAll(deployment("web", "web:1", ""), `"app":"web"`, `"app":"other"`)))
	var out bytes.Buffer
	if err := p.Print(&out, false); err != nil || strings.Contains(out.String(), "annotations") || !strings.Contains(out.String(), ".spec.selector.matchLabels.app: web -> other") {
		t.Errorf("what a controller noted is not what somebody changes (%v):\n%s", err, &out)
	}
	if got := strings.Join(p.Objects[0].Lost, ", "); got != "its UID, its status, its rollout history" {
		t.Errorf("lost: %s", got)
	}
	if len(p.Rollouts) != 1 || p.Rollouts[0].Stops != 2 || !strings.HasPrefix(p.Rollouts[0].Path, ".spec.selector") {
		t.Errorf("rollouts: %+v", p.Rollouts)
	}
}

// TestRoom: pods that a quota of the cluster will refuse are told before, less
// those that stop for them.
func TestRoom(t *testing.T) {
	w := newWorld(t)
	w.create(`{"apiVersion":"v1","kind":"ResourceQuota","metadata":{"name":"few"},"spec":{"hard":{"pods":"3"}}}`)
	for replicas, want := range map[string]bool{"3": false, "4": true} {
		doc := strings.Replace(deployment("web", "web:1", ""), `"replicas":2`, `"replicas":`+replicas, 1)
		warnings := strings.Join(w.plan(bundle(t, doc)).Warnings, "\n")
		if got := strings.Contains(warnings, "Deployment.apps default/web will not get all of its pods: exceeded quota: few, requested: pods=4, used: pods=0, limited: pods=3"); got != want {
			t.Errorf("%s replicas: %q", replicas, warnings)
		}
	}
}

// TestSuspendedJobs: a suspended Job has no pods.
func TestSuspendedJobs(t *testing.T) {
	w := newWorld(t)
	rollouts := func(suspend string) string {
		b := bundle(t, job("j", suspend))
		p := w.plan(b)
		w.apply(b)
		return fmt.Sprint(p.Rollouts)
	}
	if got := rollouts(`"suspend":true,`); got != "[]" {
		t.Errorf("a suspended Job starts %s", got)
	}
	if got := rollouts(`"suspend":false,`); !strings.Contains(got, "j 1 0") {
		t.Errorf("a Job that goes on starts %s", got)
	}
}

func TestNewDaemonSetStartsPods(t *testing.T) {
	doc := strings.NewReplacer("Deployment", "DaemonSet", `"replicas":2,`, "").Replace(deployment("agent", "agent:1", ""))

	p := newWorld(t).plan(bundle(t, doc))
	p.ShowsDetails = true
	if text := printPlan(t, p); !strings.Contains(text, "default/agent: starts one pod on each eligible node") {
		t.Errorf("got:\n%s", text)
	}
}
