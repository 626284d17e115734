package apply_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

func TestPodWithoutProbeMustKeepRunning(t *testing.T) {
	formatRunning := func(age time.Duration) string {
		return fmt.Sprintf(`{"running":{"startedAt":%q}}`, time.Now().Add(-age).UTC().Format(time.RFC3339))
	}

	for name, c := range map[string]struct {
		probe, state string
		want         apply.Status
	}{
		"settled":            {state: formatRunning(time.Minute), want: apply.Succeeded},
		"node's clock ahead": {state: formatRunning(-time.Hour), want: apply.Pending},
		"crashed later before": {
			state: formatRunning(10*time.Second) + `,"lastState":{"terminated":{"exitCode":1,"startedAt":"2026-01-01T00:00:00Z","finishedAt":"2026-01-01T00:00:59Z"}}`,
			want:  apply.Pending,
		},
		"exited":           {state: `{"terminated":{"exitCode":1}}`, want: apply.Pending},
		"new with a probe": {state: formatRunning(0), probe: `,"readinessProbe":{"tcpSocket":{"port":80}}`, want: apply.Succeeded},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.create(`{"apiVersion":"v1","kind":"ServiceAccount","metadata":{"name":"default"}}`)
			b := bundle(t, `{"apiVersion":"v1","kind":"Pod","metadata":{"name":"a"},"spec":{"containers":[{"name":"main","image":"a:1"`+c.probe+`}]}}`)
			w.apply(b)
			w.status(api.Pod.Key("default", "a"), `{"phase":"Running","conditions":[{"type":"Ready","status":"True"}],
				"containerStatuses":[{"name":"main","image":"a:1","imageID":"","ready":true,"restartCount":0,"state":`+c.state+`}]}`)

			if err := execute(t.Context(), w.user, w.plan(b), apply.CommitOptions{Deadline: time.Now()}); findStatus(err) != c.want {
				t.Errorf("got %v, want %v", err, c.want)
			}
		})
	}
}

// recreatingClient creates a ConfigMap again as soon as a transaction has deleted it.
type recreatingClient struct {
	api.Client
	world *world
}

func (c recreatingClient) Transact(ctx context.Context, t api.Transaction) (*api.TransactionResult, error) {
	result, err := c.Client.Transact(ctx, t)
	if err != nil || t.DryRun {
		return result, err
	}

	for _, op := range t.Operations {
		if op.Action == api.ActionDelete && api.ConfigMap.Is(op.Object) {
			c.world.create(configMap(op.Object.Name(), "k", "default"))
		}
	}
	return result, nil
}

func TestRecreatedObjectEndsWaitForDeletion(t *testing.T) {
	for name, options := range map[string]string{"immediate": "Prune=true", "deferred": "PruneLast=true"} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				removed := strings.Replace(configMap("removed", "k", "1"), `"name"`, `"annotations":{"argocd.argoproj.io/sync-options":"`+options+`"},"name"`, 1)
				w.apply(bundle(t, configMap("kept", "k", "1"), removed))

				plan := w.plan(bundle(t, configMap("kept", "k", "1")))

				messages := map[string]string{}
				options := apply.CommitOptions{
					Timeout:  time.Minute,
					Progress: func(p apply.Progress) { messages[p.Key.Name] = p.Status.Message },
				}
				err := execute(t.Context(), recreatingClient{w.user, w}, plan, options)
				if err != nil || !strings.Contains(messages["removed"], "recreated") {
					t.Errorf("got %v, with the statuses %v", err, messages)
				}
			})
		})
	}
}

// severable stops answering reads once isSevered is set, and leaves its watches silent.
type severable struct {
	api.Client
	isSevered *atomic.Bool
}

func (c severable) Get(ctx context.Context, k object.Key) (object.Object, error) {
	if c.isSevered.Load() {
		return object.Object{}, apierrors.NewServiceUnavailable("no route")
	}
	return c.Client.Get(ctx, k)
}

func TestSettlingNeedsReachableCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.create(`{"apiVersion":"v1","kind":"ServiceAccount","metadata":{"name":"default"}}`)
		goal := w.apply(bundle(t, `{"apiVersion":"v1","kind":"Pod","metadata":{"name":"a"},"spec":{"containers":[{"name":"main","image":"a:1"}]}}`))

		c := severable{w.user, new(atomic.Bool)}
		waitForRun := func(restarts int) error {
			w.status(goal.ListAwaited()[0], fmt.Sprintf(`{"phase":"Running","conditions":[{"type":"Ready","status":"True"}],
				"containerStatuses":[{"name":"main","image":"a:1","imageID":"","ready":true,"restartCount":%d,"state":{"running":{"startedAt":%q}}}]}`,
				restarts, time.Now().UTC().Format(time.RFC3339)))

			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			return awaitSettled(ctx, c, goal, 5*time.Second, func(apply.Progress) {})
		}

		time.AfterFunc(time.Second, func() { c.isSevered.Store(true) })
		if err := waitForRun(0); findStatus(err) != apply.Pending || !strings.Contains(formatError(err), "no route") {
			t.Errorf("without the cluster, got %v", err)
		}

		time.AfterFunc(20*time.Second, func() { c.isSevered.Store(false) })
		if err := waitForRun(1); err != nil {
			t.Errorf("after the outage, got %v", err)
		}
	})
}
