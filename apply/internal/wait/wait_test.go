package wait_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/internal/wait"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// snapshot is a read-only cluster with at most one object, whose UID and status the test chooses.
type snapshot struct {
	api.Client
	live object.Object
	// err is the answer to every read.
	err error
	// changes are sent to the watch of the object's kind.
	changes []api.Event
}

func (s snapshot) Get(_ context.Context, k object.Key) (object.Object, error) {
	if s.err == nil && (s.live.IsZero() || s.live.Key() != k) {
		return object.Object{}, apierrors.NewNotFound(schema.GroupResource{Resource: k.Kind}, k.Name)
	}
	return s.live, s.err
}

func (s snapshot) List(_ context.Context, k api.Kind, _ api.ListOptions) (*api.List, error) {
	list := &api.List{Revision: 1}
	if !s.live.IsZero() && k.Is(s.live) {
		list.Items = []object.Object{s.live}
	}
	return list, s.err
}

func (s snapshot) Watch(ctx context.Context, k api.Kind, _ uint64, _ api.ListOptions) (<-chan api.Event, error) {
	events := make(chan api.Event, len(s.changes))
	for _, e := range s.changes {
		if k.Is(e.Object) {
			events <- e
		}
	}

	context.AfterFunc(ctx, func() { close(events) })
	return events, nil
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newObject returns default/a with the UID "1". Its other members are YAML without the outer braces.
func newObject(t *testing.T, kind api.Kind, metadata, body string) object.Object {
	t.Helper()
	text := fmt.Sprintf(`{apiVersion: %s, kind: %s, metadata: {namespace: default, name: a, uid: "1", %s}, %s}`, kind.APIVersion(), kind.Kind, metadata, body)
	data, err := yaml.YAMLToJSON([]byte(text))
	check(t, err)

	o, err := object.Parse(data)
	check(t, err)
	return o
}

func newGoal(kind api.Kind) wait.Goal {
	return wait.Goal{
		Done:     []object.Key{kind.Key("default", "a")},
		Settle:   5 * time.Second,
		FindKind: func(context.Context, object.Key) (api.Kind, bool, error) { return kind, true, nil },
	}
}

func watchOnce(t *testing.T, c api.Client, goal wait.Goal) (wait.Result, error) {
	t.Helper()
	w, err := wait.Watch(t.Context(), c, goal, func(wait.Progress) {})
	check(t, err)
	defer w.Close()

	synctest.Wait()
	return w.Check(t.Context())
}

// wantStatus compares the state, and the reason unless it is empty.
func wantStatus(t *testing.T, source string, result wait.Result, state converge.State, reason string) {
	t.Helper()
	if len(result.Statuses) != 1 {
		t.Fatalf("%s: got the statuses %+v, want one", source, result.Statuses)
	}

	got := result.Statuses[0].Status
	if got.State != state || (reason != "" && got.Reason != reason) {
		t.Errorf("%s: got %+v, want %s %s", source, got, state, reason)
	}
}

// wantFromBoth checks that Look and a Watcher evaluate alike. The clock shows 2000-01-01T00:00:00Z.
func wantFromBoth(t *testing.T, live object.Object, goal wait.Goal, state converge.State, reason string) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		looked, err := wait.Look(t.Context(), snapshot{live: live}, goal)
		check(t, err)
		wantStatus(t, "Look", looked, state, reason)

		watched, err := watchOnce(t, snapshot{live: live}, goal)
		check(t, err)
		wantStatus(t, "Watch", watched, state, reason)
	})
}

func TestCustomResourceNeedsEvidence(t *testing.T) {
	reporting := api.Kind{Group: "example.com", Version: "v1", Kind: "Cache", Resource: "caches", Namespaced: true, Custom: true, Status: true}
	silent := reporting
	silent.Status = false

	for _, c := range []struct {
		name           string
		kind           api.Kind
		metadata, body string
		state          converge.State
		reason         string
	}{
		{"it is ready", reporting, "", `status: {conditions: [{type: Ready, status: "True"}]}`, converge.Done, ""},
		{"it is not ready", reporting, "", `status: {conditions: [{type: Ready, status: "False"}]}`, converge.Moving, ""},
		{"it has no status yet", reporting, "", "", converge.Moving, converge.ReasonNoStatus},
		{"its kind reports no readiness", silent, "", "", converge.Done, converge.ReasonUnverified},
		{"the wait is turned off", reporting, `annotations: {writ.dev/wait: "false"}`, "", converge.Done, converge.ReasonUnverified},
	} {
		t.Run(c.name, func(t *testing.T) {
			wantFromBoth(t, newObject(t, c.kind, c.metadata, c.body), newGoal(c.kind), c.state, c.reason)
		})
	}
}

func TestPodWithoutProbeMustSettle(t *testing.T) {
	const probe = `readinessProbe: {tcpSocket: {port: 80}}`
	const crash = `restartCount: 1, lastState: {terminated: {exitCode: 1, startedAt: "1999-12-31T23:59:00Z", finishedAt: "1999-12-31T23:59:20Z"}}`

	for _, c := range []struct {
		name                        string
		age                         int
		metadata, container, status string
		state                       converge.State
		reason                      string
	}{
		{name: "after four seconds", age: 4, state: converge.Moving, reason: wait.ReasonSettling},
		{name: "after five seconds", age: 5, state: converge.Done},
		{name: "with a probe", age: 1, container: probe, state: converge.Done},
		{name: "with a longer time", age: 29, metadata: "annotations: {writ.dev/settle: 30s}", state: converge.Moving, reason: wait.ReasonSettling},
		{name: "before it outlasts a crash", age: 10, status: crash, state: converge.Moving, reason: wait.ReasonSettling},
		{name: "after it outlasts a crash", age: 30, status: crash, state: converge.Done},
	} {
		t.Run(c.name, func(t *testing.T) {
			body := fmt.Sprintf(`spec: {restartPolicy: Always, containers: [{name: c, image: web, %s}]},
				status: {phase: Running, conditions: [{type: Ready, status: "True"}],
				containerStatuses: [{name: c, ready: true, state: {running: {startedAt: "1999-12-31T23:59:%dZ"}}, %s}]}`, c.container, 60-c.age, c.status)

			wantFromBoth(t, newObject(t, api.Pod, c.metadata, body), newGoal(api.Pod), c.state, c.reason)
		})
	}
}

func TestMissingObjectIsNotReady(t *testing.T) {
	expiring := newGoal(api.Job)
	expiring.Expiring = expiring.Done

	t.Run("it may yet appear", func(t *testing.T) {
		wantFromBoth(t, object.Object{}, newGoal(api.Job), converge.Moving, "NotFound")
	})
	t.Run("it has expired unread", func(t *testing.T) {
		wantFromBoth(t, object.Object{}, expiring, converge.Failed, wait.ReasonVanished)
	})
}

func TestWaitForDeletion(t *testing.T) {
	key := api.ConfigMap.Key("default", "a")
	present := newObject(t, api.ConfigMap, "", "")
	deleting := newObject(t, api.ConfigMap, `deletionTimestamp: "1999-12-31T00:00:00Z", finalizers: [example.com/hold]`, "")

	for _, c := range []struct {
		name       string
		live       object.Object
		deletedUID string
		want       converge.State
	}{
		{"it is gone", object.Object{}, "1", converge.Done},
		{"it still exists", present, "1", converge.Moving},
		{"a finalizer holds it", deleting, "1", converge.Moving},
		{"another object has its name", present, "0", converge.Done},
		{"its UID is unknown", present, "", converge.Moving},
	} {
		t.Run(c.name, func(t *testing.T) {
			goal := newGoal(api.ConfigMap)
			goal.Done = nil
			goal.Gone = []object.Key{key}
			goal.GoneUIDs = map[object.Key]string{key: c.deletedUID}

			wantFromBoth(t, c.live, goal, c.want, "")
		})
	}
}

func TestWatcherKeepsResultOfExpiredJob(t *testing.T) {
	for _, c := range []struct {
		name, status string
		want         converge.State
	}{
		{"it has passed", `succeeded: 1, conditions: [{type: Complete, status: "True"}]`, converge.Done},
		{"it has failed", `failed: 1, conditions: [{type: Failed, status: "True"}]`, converge.Failed},
		{"it was still running", `active: 1`, converge.Failed},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				goal := newGoal(api.Job)
				goal.Expiring = goal.Done
				last := newObject(t, api.Job, "", "status: {"+c.status+"}")
				cluster := snapshot{
					live:    newObject(t, api.Job, "", "status: {active: 1}"),
					changes: []api.Event{{Type: api.Modified, Object: last}, {Type: api.Deleted, Object: last}},
				}

				result, err := watchOnce(t, cluster, goal)
				check(t, err)
				wantStatus(t, "Watch", result, c.want, "")
			})
		})
	}
}

func TestRefusedReadIsNoDeletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := snapshot{err: apierrors.NewForbidden(schema.GroupResource{Resource: "configmaps"}, "a", errors.New("no role"))}
		goal := newGoal(api.ConfigMap)
		goal.Gone = goal.Done
		goal.Done = nil

		if result, err := wait.Look(t.Context(), cluster, goal); !apierrors.IsForbidden(err) {
			t.Errorf("Look: got %+v and %v, want the refusal", result, err)
		}
		if result, err := watchOnce(t, cluster, goal); !apierrors.IsForbidden(err) {
			t.Errorf("Watch: got %+v and %v, want the refusal", result, err)
		}
	})
}
