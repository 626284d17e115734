package gitsync_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/diagnose"
	"github.com/writ-dev/writ/apply/internal/canary"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/testenv"
)

const tokenSecret = "---\n{apiVersion: v1, kind: Secret, metadata: {name: token}, stringData: {token: swordfish}}\n"

// startCanary leaves the Source shop in the canary of its second commit.
func (w *serverWorld) startCanary(timeout string) {
	w.commit(canaryWith("one", timeout) + configMap("a", "red") + tokenSecret)
	w.source("shop", asDeployer)
	w.awaitReplicaSet()

	w.commit(canaryWith("two", timeout) + configMap("a", "blue") + tokenSecret)
	wantReady(w.t, w.sync("shop", unchanged), false, "Progressing", "canary step")
}

func mentions(s *api.Source, text string) bool {
	return strings.Contains(fmt.Sprint(s.Status.Conditions), text)
}

// loggingClient gives each pod a container with a long log, and one with a forbidden log.
type loggingClient struct {
	api.Client
	diagnose.MetricsClient
}

func (c loggingClient) List(ctx context.Context, k api.Kind, o api.ListOptions) (*api.List, error) {
	list, err := c.Client.List(ctx, k, o)
	if err != nil || k.Kind != api.Pod.Kind {
		return list, err
	}

	running := strings.NewReplacer(`"phase":"Pending"`, `"phase":"Running","containerStatuses":[
		{"name":"c","state":{"running":{}}},{"name":"private","state":{"running":{}}}]`)
	for i, pod := range list.Items {
		list.Items[i] = rename(running, pod)
	}
	return list, nil
}

func (loggingClient) Logs(_ context.Context, _, _ string, o client.LogOptions) (io.ReadCloser, error) {
	if o.Container == "private" {
		return nil, errors.New("pods/log is forbidden")
	}
	return io.NopCloser(strings.NewReader(strings.Repeat("x", 9000) + "\n\x1b[2Jpanic: bad token swordfish\n")), nil
}

func TestFailedCanaryShowsLogs(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()
	w := newServerWorld(t, apply.Writ)
	w.options.Impersonate = func(context.Context, api.SourceUser) (api.Client, error) {
		return loggingClient{w.applier, w.applier.(diagnose.MetricsClient)}, nil
	}
	w.restart()
	w.startCanary("2s")

	s := w.awaitReason("ApprovalNeeded")
	logs := strings.Join(s.Status.CanaryLogs, "\n")
	if !strings.Contains(logs, "panic: bad token") || !strings.Contains(logs, "private cannot be read: pods/log is forbidden") {
		t.Errorf("the logs are incomplete: %q", logs)
	}
	if len(logs) > 1000 || strings.Contains(logs, "swordfish") || strings.Contains(logs, "\x1b") {
		t.Errorf("the logs are not cleaned: %q", logs)
	}
	if mentions(s, "panic") {
		t.Errorf("the conditions, which Events and notifications are made of, quote the log: %+v", s.Status.Conditions)
	}

	w.commit(canaryWith("three", "1h") + configMap("a", "blue") + tokenSecret)
	if logs := w.sync("shop", unchanged).Status.CanaryLogs; logs != nil {
		t.Errorf("the next commit has the logs %q", logs)
	}
}

func TestSuspendDuringCanary(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	runOnTargets(t, func(t *testing.T, w *serverWorld) {
		w.startCanary("1h")
		s := w.sync("shop", func(s *api.Source) { s.Spec.Suspend = true })
		if mentions(s, "canary step") {
			t.Fatalf("the canary is reported as progressing: %+v", s.Status.Conditions)
		}
		wantReady(t, s, false, "Suspended", "still has canary pods")

		w.until("shop", "swept", func(*api.Source) bool {
			_, err := canary.End(t.Context(), w.applier, w.get(web))
			return err == nil
		})
		w.until("shop", "up to date", func(s *api.Source) bool { return mentions(s, "canary was ended") && !mentions(s, "still has") })

		s = w.sync("shop", func(s *api.Source) { s.Spec.Suspend = false })
		wantReady(t, s, false, "Progressing", "canary step")
	})
}

func TestCanaryWithoutMirror(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	runOnTargets(t, func(t *testing.T, w *serverWorld) {
		w.startCanary("1h")
		w.endTerm()
		restore := w.hideRepository()
		w.options.Dir = t.TempDir()
		w.restart()

		// While its heartbeat is recent, another apply may be checking it.
		w.paint("a", "green")
		s := w.sync("shop", unchanged)
		if mentions(s, "canary step") || !mentions(s, "waits for Git") || !mentions(s, "still has canary pods") {
			t.Fatalf("got the conditions %+v", s.Status.Conditions)
		}
		if w.color("a") != "red" || !mentions(s, "drift is unknown for the values of Secret default/token") {
			t.Errorf("a is %s, with the conditions %+v", w.color("a"), s.Status.Conditions)
		}

		w.change(web, func(o object.Object) object.Object {
			return rename(strings.NewReplacer(o.Meta().Labels[api.LabelCanaryHeartbeat], "1"), o)
		})
		w.until("shop", "without a canary", func(s *api.Source) bool { return mentions(s, "canary was ended") && !mentions(s, "still has") })
		if state := canary.Describe(w.get(web)); state != "" {
			t.Errorf("the canary still runs: %s", state)
		}

		restore()
		s = w.sync("shop", unchanged)
		wantReady(t, s, false, "Progressing", "canary step")
		if mentions(s, "waits for Git") {
			t.Errorf("got the conditions %+v", s.Status.Conditions)
		}
	})
}

// Sync must neither start over nor promote a canary with which someone has interfered.
func TestEditFailsCanary(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	for name, test := range map[string]struct{ annotations, spec, failure string }{
		"undo":            {`{"writ.dev/canary-state":"{\"stable\":\"web-older\"}"}`, `{}`, "rollout undo"},
		"minReadySeconds": {`{}`, `{"minReadySeconds":1}`, "minReadySeconds or the strategy was changed"},
		"pause":           {`{}`, `{"paused":true}`, "was paused"},
	} {
		t.Run(name, func(t *testing.T) {
			runOnTargets(t, func(t *testing.T, w *serverWorld) {
				w.startCanary("1h")
				w.until("shop", "testing a pod", func(s *api.Source) bool { return mentions(s, "ready; pod web-") })

				edit, err := object.Parse(fmt.Appendf(nil, `{"apiVersion":"apps/v1","kind":"Deployment",
					"metadata":{"namespace":"default","name":"web","annotations":%s},"spec":%s}`, test.annotations, test.spec))
				check(t, err)
				_, err = w.client.Transact(t.Context(), api.Transaction{Operations: []api.Operation{{Action: api.ActionApply, Object: edit, FieldManager: "kubectl", Force: true}}})
				check(t, err)

				if s := w.awaitReason("ApprovalNeeded"); !mentions(s, test.failure) {
					t.Errorf("got the conditions %+v", s.Status.Conditions)
				}
				spec := string(w.get(web).MemberJSON("spec"))
				if strings.Contains(spec, "two") || strings.Contains(spec, "minReadySeconds") || strings.Contains(spec, "paused") {
					t.Errorf("the Deployment is not restored: %s", spec)
				}
			})
		})
	}
}
