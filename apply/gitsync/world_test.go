package gitsync_test

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/writ-dev/writ/render/frontend"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/writ-dev/writ/apply/gitsync"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/registry"
	"github.com/writ-dev/writ/cluster/store"
	"github.com/writ-dev/writ/internal/gittest"
	"github.com/writ-dev/writ/render"
)

// world is a cluster's registry with the loop at work, and a repository.
type world struct {
	t       testing.TB
	client  api.Client
	system  *registry.Client
	repo    *gittest.Repository
	hooks   *gitsync.Loop
	marks   int
	env     controller.Env
	endTerm func()
}

func newWorld(t testing.TB) *world {
	t.Helper()
	return newWorldWith(t, true)
}

// newWorldWith says whether repositories may be files.
func newWorldWith(t testing.TB, files bool) *world {
	t.Helper()
	s := store.New(store.Options{})
	r, err := registry.New(registry.Options{Store: s, Proposer: store.Local(s)})
	if err != nil {
		t.Fatal(err)
	}
	w := &world{t: t, client: r.As(registry.User{Name: "ann", Groups: []string{"system:masters"}, Manager: "kubectl"}), system: r.As(registry.System), repo: gittest.New(t, "shop")}
	w.create(`{"apiVersion":"v1","kind":"Namespace","metadata":{"name":"default"}}`)
	loop, err := gitsync.New(gitsync.Options{Dir: t.TempDir(), AllowFile: files, Render: renderHere})
	if err != nil {
		t.Fatal(err)
	}
	w.hooks = loop
	w.env = controller.Env{Client: r.As(registry.User{Name: "sync", Groups: []string{"system:masters"}, Manager: api.ManagerApply})}
	w.beginTerm(loop)
	return w
}

// beginTerm runs a loop until endTerm.
func (w *world) beginTerm(loop *gitsync.Loop) {
	c, err := loop.Controller(w.env)
	if err != nil {
		w.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- c.Run(ctx) }()
	w.endTerm = sync.OnceFunc(func() {
		cancel()
		if err := <-done; err != nil {
			w.t.Error(err)
		}
		loop.WaitForLoads()
	})
	w.t.Cleanup(w.endTerm)
}

// renderHere evaluates in this process.
func renderHere(ctx context.Context, r gitsync.Request) ([]*gitsync.Rendering, error) {
	dir := filepath.Join(r.Tree, r.Path)
	p, err := render.LoadProject(dir)
	if err != nil {
		return nil, err
	}
	files := os.DirFS(dir)
	targets, err := p.Targets(files, render.Select{Inputs: r.Inputs})
	if err != nil {
		return nil, err
	}
	bundles, err := render.All(ctx, targets, render.AllOptions{Render: frontend.Render, FS: files, Dir: ".", Evaluators: frontend.NewEvaluators()})
	if err != nil {
		return nil, err
	}
	b, err := render.Merge(targets, bundles)
	if err != nil {
		return nil, err
	}
	b.Kubernetes = p.Kubernetes
	b.Unprotected = p.FindUnprotected(render.Environment{})
	return []*gitsync.Rendering{{Bundle: b, Release: p.Name, Namespace: cmp.Or(p.Namespace, "default"), Locate: func(err error) error { return err }}}, nil
}

// commit makes manifests.yaml the whole of the repository, and returns the commit.
func (w *world) commit(manifests string) string {
	w.t.Helper()
	return w.repo.Commit(map[string]string{"manifests.yaml": manifests})
}

// configMap is a manifest.
func configMap(name, color string) string {
	return "---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: " + name + "}\ndata: {color: " + color + "}\n"
}

func (w *world) create(text string) object.Object {
	w.t.Helper()
	o, err := object.Parse([]byte(text))
	if err == nil {
		o, err = w.client.Create(w.t.Context(), o)
	}
	if err != nil {
		w.t.Fatal(err)
	}
	return o
}

// source makes a Source of the repository, with further fields of its spec, and
// waits for its first sync.
func (w *world) source(name string, edit func(*api.SourceSpec)) *api.Source {
	w.t.Helper()
	s := &api.Source{Spec: api.SourceSpec{Repo: w.repo.URL(), Interval: "1h"}}
	s.Namespace, s.Name = "default", name
	edit(&s.Spec)
	o, err := api.Encode(api.SourceKind, s)
	if err == nil {
		_, err = w.client.Create(w.t.Context(), o)
	}
	if err != nil {
		w.t.Fatal(err)
	}
	return w.sync(name, func(*api.Source) {})
}

// sync changes a Source, and waits until it was synced since.
func (w *world) sync(name string, edit func(*api.Source)) *api.Source {
	w.t.Helper()
	w.marks++
	mark := strconv.Itoa(w.marks)
	w.change(api.SourceKind.Key("default", name), func(o object.Object) object.Object {
		s, err := api.Decode[api.Source](o)
		if err != nil {
			w.t.Fatal(err)
		}
		if s = s.DeepCopy(); s.Annotations == nil {
			s.Annotations = map[string]string{}
		}
		s.Annotations[api.AnnotationSync] = mark
		edit(s)
		if o, err = api.Encode(api.SourceKind, s); err != nil {
			w.t.Fatal(err)
		}
		return o
	})
	return w.until(name, "synced", func(s *api.Source) bool { return s.Status.SyncHandled == mark })
}

// until polls a Source.
func (w *world) until(name, what string, ok func(*api.Source) bool) *api.Source {
	w.t.Helper()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(5 * time.Millisecond) {
		s, err := api.Decode[api.Source](w.get(api.SourceKind.Key("default", name)))
		if err != nil {
			w.t.Fatal(err)
		}
		if ok(s) {
			return s
		}
		if time.Now().After(deadline) {
			w.t.Fatalf("source %s is not %s within a minute: %+v", name, what, s.Status)
		}
	}
}

func (w *world) get(k object.Key) object.Object {
	w.t.Helper()
	o, err := w.client.Get(w.t.Context(), k)
	if err != nil {
		w.t.Fatal(err)
	}
	return o
}

// change updates an object, again if somebody else was faster.
func (w *world) change(k object.Key, edit func(object.Object) object.Object) {
	w.t.Helper()
	var err error
	for range 20 {
		if _, err = w.client.Update(w.t.Context(), edit(w.get(k))); err == nil {
			return
		}
	}
	w.t.Fatal(err)
}

// paint is what somebody does to a ConfigMap by hand.
func (w *world) paint(name, color string) {
	w.t.Helper()
	w.change(api.ConfigMap.Key("default", name), func(o object.Object) object.Object {
		tree := o.Tree()
		tree["data"] = map[string]any{"color": color}
		o, err := object.FromTree(tree)
		if err != nil {
			w.t.Fatal(err)
		}
		return o
	})
}

// color is what a ConfigMap has; empty when there is none.
func (w *world) color(name string) string {
	w.t.Helper()
	o, err := w.client.Get(w.t.Context(), api.ConfigMap.Key("default", name))
	if err != nil {
		return ""
	}
	color, _ := o.Tree()["data"].(map[string]any)["color"].(string)
	return color
}

// wantReady checks a Source's condition Ready, and that kstatus would agree:
// what is stalled has failed.
func wantReady(t testing.TB, s *api.Source, ready bool, reason, message string) {
	t.Helper()
	c := meta.FindStatusCondition(s.Status.Conditions, api.SourceReady)
	if c == nil || (c.Status == "True") != ready || c.Reason != reason || !strings.Contains(c.Message, message) {
		t.Errorf("ready is %+v\nwant %t for %s with %q", c, ready, reason, message)
	}
	if ready && (meta.FindStatusCondition(s.Status.Conditions, api.SourceStalled) != nil || meta.FindStatusCondition(s.Status.Conditions, api.SourceReconciling) != nil) {
		t.Errorf("ready, but stalled or reconciling: %+v", s.Status.Conditions)
	}
	if s.Status.ObservedGeneration != s.Generation {
		t.Errorf("generation %d is observed, not %d", s.Status.ObservedGeneration, s.Generation)
	}
}
