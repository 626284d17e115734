package apply_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// readObserver calls afterRead each time that it has read an object.
type readObserver struct {
	api.Client
	afterRead func(object.Key)
}

func (c readObserver) Get(ctx context.Context, k object.Key) (object.Object, error) {
	defer c.afterRead(k)
	return c.Client.Get(ctx, k)
}

func TestNoRetryKeepsHookThatFailsBetweenReads(t *testing.T) {
	key := api.Job.Key("default", "migrate")

	for _, event := range []string{"pre-install", "post-install"} {
		for failingRead := 1; failingRead <= 3; failingRead++ {
			t.Run(fmt.Sprintf("%s/%d", event, failingRead), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					w := newWorld(t)
					documents := bundle(t, configMap("a", "v", "1"), buildHookJob(key.Name, event))
					options := apply.CommitOptions{Deadline: time.Now(),
						Timeout: time.Second}

					err := execute(t.Context(), w.user, w.plan(documents), options)
					if findStatus(err) != apply.Pending {
						t.Fatalf("got %v, want a running hook", err)
					}
					uid := w.get(key).Meta().UID

					reads := 0
					client := readObserver{Client: w.user, afterRead: func(k object.Key) {
						if k != key {
							return
						}

						reads++
						if reads == failingRead {
							w.replaceStatus(key, `{"conditions":[{"type":"Failed","status":"True"}]}`)
						}
					}}

					err = execute(t.Context(), client, w.plan(documents), options)
					if findResult(err).Hook.Name == "" || findStatus(err) == apply.Pending {
						t.Errorf("got %v, want a failed hook", err)
					}
					if w.get(key).Meta().UID != uid {
						t.Error("the failed hook was run again")
					}
				})
			})
		}
	}
}

func TestHookThatAnotherApplyStartsMakesPlanStale(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		documents := bundle(t, configMap("a", "v", "1"), buildHookJob("migrate", "pre-install"))
		options := apply.CommitOptions{Deadline: time.Now()}

		client := hookRival{Client: w.user, start: func() {
			if err := execute(t.Context(), w.user, w.plan(documents), options); findStatus(err) != apply.Pending {
				t.Errorf("the other apply got %v, want a running hook", err)
			}
		}}

		err := execute(t.Context(), client, w.plan(documents), options)
		if findStatus(err) != apply.Stale || !strings.Contains(formatError(err), "was started by another apply") {
			t.Errorf("got %s, want a stale plan", formatError(err))
		}
	})
}

// hookRival calls start just before it creates a Job.
type hookRival struct {
	api.Client
	start func()
}

func (c hookRival) Transact(ctx context.Context, t api.Transaction) (*api.TransactionResult, error) {
	if op := t.Operations[0]; !t.DryRun && op.Action == api.ActionCreate && api.Job.Is(op.Object) {
		c.start()
	}
	return c.Client.Transact(ctx, t)
}
