package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/diagnose"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/render"
)

// canaryLab is a resumeLab whose next version is only the Deployment with a new image.
type canaryLab struct {
	*resumeLab
	web object.Key
}

// testCanaryEnds stops applies while they hold a Deployment.
func testCanaryEnds(t *testing.T, target, kubeconfig string) {
	t.Parallel()
	l := canaryLab{newResumeLab(t, resumeOptions{target, kubeconfig, "apply", "canary", "app.yaml"}), api.Deployment.Key("canary", "web")}

	t.Log("cancelled between the pass and the promotion")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	result := l.execute(ctx, l.plan("1s"), apply.CommitOptions{Progress: func(p apply.Progress) {
		if p.Status.Reason == apply.ReasonCanary && p.Status.State == converge.Done {
			cancel()
		}
	}})
	if err := result.Err; !strings.Contains(fmt.Sprint(err), "its new pods were removed") || l.isHeld() {
		t.Fatalf("got %v, want a removed canary", err)
	}

	t.Log("a heartbeat makes no plan stale")
	l.await("the observation", func() bool {
		l.poll(l.plan("1h"))
		state, _ := diagnose.DescribeCanary(l.readWeb(), time.Now())
		return strings.Contains(state, "observing")
	})
	earlier := l.plan("1h")
	l.ageHeartbeat()
	l.poll(l.plan("1h"))
	if l.isAbandoned() {
		t.Fatal("the heartbeat was not renewed")
	}
	l.poll(earlier)

	t.Log("abandoned, and without its state")
	l.removeState()
	if usesServer := testenv.IsFull() && target == "writ"; !usesServer {
		l.startFastSweeper()
	}
	l.await("the Event", func() bool {
		return slices.ContainsFunc(l.list(api.EventKind), func(e object.Object) bool { return e.Tree()["reason"] == "CanaryAbandoned" })
	})
	if next := l.plan("1h"); l.isHeld() || !next.HasCanaries() || strings.Contains(strings.Join(next.Warnings, " "), "held") {
		t.Errorf("the next plan has the stages %v and the warnings %q", next.Steps, next.Warnings)
	}
}

func (l canaryLab) plan(duration string) *apply.Plan {
	text, err := os.ReadFile(filepath.Join(l.dir, "app.yaml"))
	l.must(err)
	docs := strings.Split(strings.ReplaceAll(string(text), "duration: 1s", "duration: "+duration), "---\n")
	i := slices.IndexFunc(docs, func(doc string) bool { return strings.Contains(doc, api.AnnotationCanary) })

	tree := parseYAML(l.t, docs[i]).Tree()
	tree["metadata"].(map[string]any)["namespace"] = l.namespace
	web, err := object.FromTree(tree)
	l.must(err)

	options := apply.Options{Release: "app", Namespace: l.namespace}
	if l.target == "kube" {
		options.Target = apply.Kube
	}
	p, err := apply.Compute(l.t.Context(), l.client, render.FromObjects([]object.Object{web}), options)
	l.must(err)
	return p
}

// quietNodes have no logs and no alerts.
type quietNodes struct{ diagnose.MetricsClient }

func (quietNodes) ListAlerts(context.Context, string) ([]api.Alert, error) { return nil, nil }

func (quietNodes) Logs(context.Context, string, string, client.LogOptions) (io.ReadCloser, error) {
	return io.NopCloser(strings.NewReader("")), nil
}

func (l canaryLab) execute(ctx context.Context, p *apply.Plan, o apply.CommitOptions) *apply.Result {
	o.Accept = apply.NameRisks(p.ListRisks())
	o.Metrics, o.CanaryObservedAt = quietNodes{}, time.Now()
	return apply.NewRun(l.client, p, o).Finish(ctx)
}

func (l canaryLab) poll(p *apply.Plan) {
	l.t.Helper()
	if r := l.execute(l.t.Context(), p, apply.CommitOptions{Deadline: time.Now()}); r.Status != apply.Pending || !l.isHeld() {
		l.t.Fatalf("got %v, want a running canary", r.Err)
	}
}

func (l canaryLab) readWeb() object.Object {
	live, err := l.client.Get(l.t.Context(), l.web)
	l.must(err)
	return live
}

func (l canaryLab) isHeld() bool { return l.readWeb().Meta().Labels[api.LabelCanaryHeartbeat] != "" }

// removeState does to the annotations what 'kubectl rollout undo' does.
func (l canaryLab) removeState() {
	l.await("the removal of the state", func() bool {
		tree := l.readWeb().Tree()
		unstructured.RemoveNestedField(tree, "metadata", "annotations", api.AnnotationCanaryState)
		edited, err := object.FromTree(tree)
		l.must(err)
		_, err = l.client.Update(l.t.Context(), edited)
		return err == nil
	})
}

func (l canaryLab) ageHeartbeat() {
	l.await("an old heartbeat", func() bool {
		tree := l.readWeb().Tree()
		tree["metadata"].(map[string]any)["labels"].(map[string]any)[api.LabelCanaryHeartbeat] = "1"
		aged, err := object.FromTree(tree)
		l.must(err)
		aged, err = l.client.Update(l.t.Context(), aged)
		_, isAbandoned := diagnose.DescribeCanary(aged, time.Now())
		return err == nil && isAbandoned
	})
}

// oneNamespace keeps a controller from the objects of other tests.
type oneNamespace struct {
	api.Client
	name string
}

func (c oneNamespace) Get(ctx context.Context, k object.Key) (object.Object, error) {
	if k.Namespace != c.name {
		return object.Object{}, errors.ErrUnsupported
	}
	return c.Client.Get(ctx, k)
}

// startFastSweeper runs a sweeper whose clock gains 30 seconds with each reading.
func (l canaryLab) startFastSweeper() {
	var readings atomic.Int64
	now := func() time.Time { return time.Now().Add(time.Duration(readings.Add(1)) * 30 * time.Second) }
	sweeper, err := apply.NewCanarySweeper(controller.Env{Client: oneNamespace{l.client, l.namespace}, Now: now})
	l.must(err)

	var running sync.WaitGroup
	l.t.Cleanup(running.Wait)
	running.Go(func() { _ = sweeper.Run(l.t.Context()) })
}

func (l canaryLab) await(what string, isDone func() bool) {
	l.t.Helper()
	for deadline := time.Now().Add(time.Minute); !isDone(); time.Sleep(100 * time.Millisecond) {
		if time.Now().After(deadline) {
			l.t.Fatal("timed out waiting for " + what)
		}
	}
}

func (l canaryLab) isAbandoned() bool {
	_, isAbandoned := diagnose.DescribeCanary(l.readWeb(), time.Now())
	return isAbandoned
}
