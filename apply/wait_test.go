package apply_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// as creates an object as the control plane does.
func (w *world) as(c api.Client, text string) object.Object {
	w.t.Helper()
	o, err := object.Parse([]byte(text))
	if err == nil {
		o, err = c.Create(w.t.Context(), o)
	}
	if err != nil {
		w.t.Fatal(err)
	}
	return o
}

func (w *world) status(k object.Key, status string) {
	w.t.Helper()
	tree := w.get(k).Tree()
	v, err := object.Unmarshal([]byte(status))
	if err != nil {
		w.t.Fatal(err)
	}
	tree["status"] = v
	o, err := object.FromTree(tree)
	if err == nil {
		_, err = w.system.UpdateStatus(w.t.Context(), o)
	}
	if err != nil {
		w.t.Fatal(err)
	}
}

func owner(o object.Object) string {
	return fmt.Sprintf(`"ownerReferences":[{"apiVersion":%q,"kind":%q,"name":%q,"uid":%q,"controller":true}]`, o.APIVersion(), o.Kind(), o.Name(), o.Meta().UID)
}

// TestWait plays the control plane: a Deployment whose pod crashes, is helped,
// and becomes ready.
func TestWait(t *testing.T) {
	w := newWorld(t)
	w.apply(bundle(t, deployment("web", "web:1", ""), configMap("a", "k", "1")))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()

	news := make(chan apply.Progress, 100)
	done := make(chan error, 1)
	k := api.Deployment.Key("default", "web")
	go func() {
		done <- await(ctx, w.user, expectReady([]object.Key{k, api.ConfigMap.Key("default", "a")}), func(p apply.Progress) { news <- p })
	}()
	expect := func(what string, match func(apply.Progress) bool) {
		t.Helper()
		for {
			select {
			case p := <-news:
				if match(p) {
					return
				}
			case err := <-done:
				t.Fatalf("wait ended before %s: %v", what, err)
			case <-ctx.Done():
				t.Fatalf("no %s", what)
			}
		}
	}
	expect("done ConfigMap", func(p apply.Progress) bool {
		return p.Key.Kind == "ConfigMap" && p.Status.State == converge.Done
	})

	template := `"selector":{"matchLabels":{"app":"web"}},"template":{"metadata":{"labels":{"app":"web"}},"spec":{"containers":[{"name":"main","image":"web:1"}]}}`
	rs := w.as(w.system, `{"apiVersion":"apps/v1","kind":"ReplicaSet","metadata":{"name":"web-1","namespace":"default",`+owner(w.get(k))+`},"spec":{`+template+`}}`)
	pod := w.as(w.system, `{"apiVersion":"v1","kind":"Pod","metadata":{"name":"web-1-x","namespace":"default","labels":{"app":"web"},`+owner(rs)+`},"spec":{"containers":[{"name":"main","image":"web:1"}]}}`)
	w.status(pod.Key(), `{"phase":"Running","containerStatuses":[{"name":"main","image":"web:1","imageID":"","ready":false,"restartCount":3,
		"state":{"waiting":{"reason":"CrashLoopBackOff"}},"lastState":{"terminated":{"exitCode":2,"message":"listening\npanic: no store\n"}}}]}`)
	expect("crash loop", func(p apply.Progress) bool {
		return p.Key == k && p.Status.State == converge.Stuck && p.Status.Reason == "CrashLoopBackOff" &&
			strings.Contains(p.Status.Message, "exit code 2: panic: no store")
	})
	w.as(w.system, `{"apiVersion":"v1","kind":"Event","metadata":{"name":"e1","namespace":"default"},"reason":"BackOff","message":"again","type":"Warning",
		"involvedObject":{"apiVersion":"v1","kind":"Pod","namespace":"default","name":"web-1-x","uid":"`+pod.Meta().UID+`"}}`)
	expect("event about the pod", func(p apply.Progress) bool { return p.Key == k && !p.Event.IsZero() && p.Event.Name() == "e1" })

	w.status(pod.Key(), `{"phase":"Running","conditions":[{"type":"Ready","status":"True"}]}`)
	w.status(k, `{"observedGeneration":1,"replicas":2,"updatedReplicas":2,"availableReplicas":2,"readyReplicas":2}`)
	select {
	case err := <-done:
		if err != nil {
			t.Fatal(err)
		}
	case <-ctx.Done():
		t.Fatal("the wait does not end")
	}
}

func TestWaitNamesWhatIsPending(t *testing.T) {
	w := newWorld(t)
	w.apply(bundle(t, deployment("web", "web:1", "")))
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	err := await(ctx, w.user, expectReady([]object.Key{api.Deployment.Key("default", "web"), api.Pod.Key("default", "none")}), func(apply.Progress) {})
	if r := findResult(err); r.Status != apply.Pending || len(r.Pending) != 2 {
		t.Fatalf("error is %v", err)
	}
	for _, want := range []string{"Deployment.apps default/web is not ready", "Pod default/none is not ready: does not exist"} {
		if !strings.Contains(formatError(err), want) {
			t.Errorf("error lacks %q: %v", want, err)
		}
	}
}

// TestWaitEndsWithAFailure: what has failed for good is told at once, and alone.
func TestWaitEndsWithAFailure(t *testing.T) {
	w := newWorld(t)
	w.apply(bundle(t, deployment("web", "web:1", ""), job("migrate", "")))
	k := api.Job.Key("default", "migrate")
	w.status(k, `{"conditions":[{"type":"Failed","status":"True","reason":"BackoffLimitExceeded","message":"limit reached"}]}`)
	err := await(t.Context(), w.user, expectReady([]object.Key{api.Deployment.Key("default", "web"), k}), func(apply.Progress) {})
	if findStatus(err) != apply.Failed || !strings.Contains(formatError(err), "Job.batch default/migrate has failed: the job failed: limit reached") || strings.Contains(formatError(err), "web") {
		t.Errorf("error is %v", err)
	}
}

func TestWaitUntilGone(t *testing.T) {
	w := newWorld(t)
	w.apply(bundle(t, configMap("a", "k", "1")))
	k := api.ConfigMap.Key("default", "a")
	var states []string
	told := make(chan struct{}, 10)
	done := make(chan error, 1)
	go func() {
		done <- await(t.Context(), w.user, w.plan(render.FromObjects(nil)), func(p apply.Progress) {
			states = append(states, p.Status.Message)
			told <- struct{}{}
		})
	}()
	<-told
	if err := w.user.Delete(t.Context(), k, ""); err != nil {
		t.Fatal(err)
	}
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	if got := strings.Join(states, ", "); got != "is being deleted, gone" {
		t.Errorf("progress is %q", got)
	}
}

func TestWaitDoesNotReplayEarlierEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		b := bundle(t, deployment("a", "web:1", ""), `{"apiVersion":"v1","kind":"Pod","metadata":{"name":"a"},"spec":{"containers":[{"name":"c","image":"web:1"}]}}`)
		warn := func(name string, k api.Kind) {
			w.create(fmt.Sprintf(`{"apiVersion":"v1","kind":"Event","metadata":{"name":%q},"message":"disk full","type":"Warning",
				"involvedObject":{"apiVersion":%q,"kind":%q,"namespace":"default","name":"a"}}`, name, k.APIVersion(), k.Kind))
		}
		w.apply(b)
		warn("old-pod", api.Pod)
		warn("old-deployment", api.Deployment)
		goal := w.apply(b)
		warn("new-pod", api.Pod)

		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		var events []string
		start := time.Now()
		err := await(ctx, w.user, goal, func(p apply.Progress) {
			if !p.Event.IsZero() {
				events = append(events, fmt.Sprint(p.Event.Name(), " ", time.Since(start)))
			}
		})
		if got, want := strings.Join(events, ", "), "new-pod 0s, old-deployment 10s"; got != want || findStatus(err) != apply.Pending {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
	})
}

func TestWaitDropsOldEventsOnKubernetes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		p := w.apply(bundle(t, deployment("a", "web:1", "")))
		for _, name := range []string{"old", "new"} {
			time.Sleep(10 * time.Minute)
			w.create(fmt.Sprintf(`{"apiVersion":"v1","kind":"Event","metadata":{"name":%q},"message":"disk full","type":"Warning",
				"involvedObject":{"apiVersion":"apps/v1","kind":"Deployment","namespace":"default","name":"a"}}`, name))
		}
		p.Target = apply.Kube
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		events := ""
		err := await(ctx, w.user, p, func(p apply.Progress) {
			if !p.Event.IsZero() {
				events += p.Event.Name()
			}
		})
		if events != "new" || findStatus(err) != apply.Pending {
			t.Errorf("got %q, %v", events, err)
		}
	})
}

// tenant may not list pods or anything cluster-wide, nor read StorageClasses.
type tenant struct{ api.Client }

var errForbidden = apierrors.NewForbidden(api.Pod.GVR().GroupResource(), "", errors.New("no rights"))

func (c tenant) List(ctx context.Context, k api.Kind, o api.ListOptions) (*api.List, error) {
	if o.Namespace == "" || k.Kind == api.Pod.Kind {
		return nil, errForbidden
	}
	return c.Client.List(ctx, k, o)
}

func (c tenant) Get(ctx context.Context, k object.Key) (object.Object, error) {
	if k.Kind == api.StorageClass.Kind {
		return object.Object{}, errForbidden
	}
	return c.Client.Get(ctx, k)
}

func TestReadinessWithNamespacedRights(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		namespace := w.create(`{"apiVersion":"v1","kind":"Namespace","metadata":{"name":"other"}}`)
		service := w.as(w.user, `{"apiVersion":"v1","kind":"Service","metadata":{"name":"s","namespace":"other"},"spec":{"type":"LoadBalancer","ports":[{"port":80}]}}`)
		claim := w.create(`{"apiVersion":"v1","kind":"PersistentVolumeClaim","metadata":{"name":"c"},
			"spec":{"storageClassName":"late","accessModes":["ReadWriteOnce"],"resources":{"requests":{"storage":"1Gi"}}}}`)
		keys, c := []object.Key{namespace.Key(), service.Key(), claim.Key()}, tenant{w.user}
		done := make(chan error, 1)
		go func() { done <- await(t.Context(), c, expectReady(keys), func(apply.Progress) {}) }()
		expectPending := func(n int) {
			t.Helper()
			time.Sleep(time.Minute)
			if pending, err := apply.Look(t.Context(), c, keys); err != nil || len(pending) != n || (len(done) == 0) != (n > 0) {
				t.Fatalf("want %d pending, got %v, %v; wait ended: %t", n, pending, err, len(done) > 0)
			}
		}
		expectPending(2)
		w.status(service.Key(), `{"loadBalancer":{"ingress":[{"ip":"127.0.0.2"}]}}`)
		expectPending(1)
		w.create(`{"apiVersion":"v1","kind":"Event","metadata":{"name":"e"},"reason":"WaitForFirstConsumer",
			"involvedObject":{"kind":"PersistentVolumeClaim","namespace":"default","name":"c","uid":"` + claim.Meta().UID + `"}}`)
		expectPending(0)
		if err := <-done; err != nil {
			t.Fatal(err)
		}
	})
}

// unwatchable fails every watch.
type unwatchable struct{ api.Client }

func (unwatchable) Watch(context.Context, api.Kind, uint64, api.ListOptions) (<-chan api.Event, error) {
	return nil, apierrors.NewTimeoutError("Too large resource version", 0)
}

func TestWaitPollsAndNamesFailedWatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		goal := w.apply(bundle(t, deployment("web", "web:1", "")))
		wait := func() error {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			return await(ctx, unwatchable{w.user}, goal, func(apply.Progress) {})
		}
		if err := wait(); strings.Count(formatError(err), "the watch of deployments failed") != 1 {
			t.Errorf("got %v", err)
		}
		time.AfterFunc(10*time.Second, func() {
			w.status(goal.ListAwaited()[0], `{"observedGeneration":1,"replicas":2,"updatedReplicas":2,"availableReplicas":2,"readyReplicas":2}`)
		})
		if err := wait(); err != nil {
			t.Error(err)
		}
	})
}

// outdating lists every Dependency as ready, with an outdated instance.
type outdating struct{ api.Client }

func (c outdating) List(ctx context.Context, k api.Kind, o api.ListOptions) (*api.List, error) {
	list, err := c.Client.List(ctx, k, o)
	for i := 0; err == nil && k.Kind == api.DependencyKind.Kind && i < len(list.Items); i++ {
		tree := list.Items[i].Tree()
		tree["status"] = api.DependencyStatus{Phase: "Ready", Conditions: []metav1.Condition{{Type: api.ConditionOutdated, Status: metav1.ConditionTrue, Message: "exceeded quota"}}}
		list.Items[i], err = object.FromTree(tree)
	}
	return list, err
}

// An outdated instance fails only the apply that was meant to update it.
func TestWaitForOutdatedInstance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.apply(bundle(t, deployment("web", "web:1", ""), service("db"), dependency("web-db", "web", "db", "80")))
		k := api.DependencyKind.Key("default", "web-db")
		for _, changesClass := range []bool{false, true} {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			var last converge.Status
			p := expectReady([]object.Key{k})
			if changesClass {
				p.Objects = []apply.ObjectPlan{{Key: api.ServiceClassKind.Key("", "db"), Action: apply.Update}}
			}
			err := await(ctx, outdating{w.user}, p, func(p apply.Progress) { last = p.Status })
			if cancel(); (err != nil) != changesClass || !strings.Contains(last.Message, "exceeded quota") {
				t.Errorf("class changed: %t; got %v, %+v", changesClass, err, last)
			}
		}
	})
}
