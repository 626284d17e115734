package gitsync_test

import (
	"context"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/gitsync"
	"github.com/writ-dev/writ/apply/kube"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/server"
	"github.com/writ-dev/writ/internal/gittest"
)

// serverWorld is a world with a whole control plane, which stands in for either target.
type serverWorld struct {
	*world
	options gitsync.Options
	// applier is the client for the target.
	applier api.Client
}

func runOnTargets(t *testing.T, test func(*testing.T, *serverWorld)) {
	t.Parallel()
	for name, target := range map[string]apply.Target{"writ": apply.Writ, "kube": apply.Kube} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, newServerWorld(t, target))
		})
	}
}

func newServerWorld(t *testing.T, target apply.Target) *serverWorld {
	repo := gittest.New(t, "shop") // first, because it skips the test without git
	s, err := server.New(server.Options{Data: t.TempDir(), Listen: "127.0.0.1:0"})
	check(t, err)

	ended := make(chan error, 1)
	var running sync.WaitGroup
	running.Go(func() { ended <- s.Run(t.Context()) })
	t.Cleanup(running.Wait)
	select {
	case <-s.Ready():
	case err := <-ended:
		t.Fatalf("start the server: %v", err)
	}

	c, err := client.FromKubeconfig(s.AdminKubeconfig())
	check(t, err)
	t.Cleanup(c.Close)

	w := &serverWorld{world: &world{t: t, client: c, repo: repo, env: controller.Env{Client: c}, endTerm: func() {}}, applier: c}
	if target == apply.Kube {
		w.applier = renamingClient{&kube.Cluster{Client: c}}
	}
	w.options = gitsync.Options{
		Dir: t.TempDir(), AllowFile: true, Render: renderHere, Target: target,
		Impersonate: func(context.Context, api.SourceUser) (api.Client, error) { return w.applier, nil },
	}
	w.create(`{"apiVersion":"v1","kind":"ServiceAccount","metadata":{"namespace":"default","name":"deployer"}}`)
	w.restart()
	return w
}

func asDeployer(s *api.SourceSpec) { s.ServiceAccountName = "deployer" }

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// restart replaces the loop by one with the current options, and the same directory.
func (w *serverWorld) restart() {
	w.endTerm()
	if w.hooks != nil {
		_, err := w.hooks.Controller(w.env) // unlocks the mirrors
		check(w.t, err)
	}

	loop, err := gitsync.New(w.options)
	check(w.t, err)
	w.hooks = loop
	w.beginTerm(loop)
}

// hideRepository makes the repository unreachable until the result is called.
func (w *world) hideRepository() (restore func()) {
	check(w.t, os.Rename(w.repo.Dir, w.repo.Dir+"-gone"))
	return func() { check(w.t, os.Rename(w.repo.Dir+"-gone", w.repo.Dir)) }
}

func (w *world) remove(k object.Key) {
	if err := w.client.Delete(w.t.Context(), k, ""); !apierrors.IsNotFound(err) {
		check(w.t, err)
	}
}

func (w *world) hasEvent(reason string) bool {
	list, err := w.client.List(w.t.Context(), api.EventKind, api.ListOptions{FieldSelector: "reason=" + reason})
	check(w.t, err)
	return len(list.Items) > 0
}

// renamingClient stores the labels and annotations that are generated for Kubernetes
// under another prefix, because Writ's server reserves theirs.
type renamingClient struct{ *kube.Cluster }

var (
	toStored = strings.NewReplacer(
		`writ.dev/workload`, `writ.test/workload`, `writ.dev/access"`, `writ.test/access"`, `writ.dev/consumer`, `writ.test/consumer`,
		`writ.dev/reaches`, `writ.test/reaches`, `writ.dev/pod-ports`, `writ.test/pod-ports`, `writ.dev/admitted`, `writ.test/admitted`,
	)
	fromStored = strings.NewReplacer("writ.test/", "writ.dev/")
)

func rename(r *strings.Replacer, o object.Object) object.Object {
	if o.IsZero() {
		return o
	}
	renamed, _ := object.Parse([]byte(r.Replace(string(o.JSON()))))
	return renamed
}

func (c renamingClient) Get(ctx context.Context, k object.Key) (object.Object, error) {
	o, err := c.Cluster.Get(ctx, k)
	return rename(fromStored, o), err
}

func (c renamingClient) List(ctx context.Context, k api.Kind, o api.ListOptions) (*api.List, error) {
	o.LabelSelector = toStored.Replace(o.LabelSelector)
	list, err := c.Cluster.List(ctx, k, o)
	if err != nil {
		return nil, err
	}

	for i, item := range list.Items {
		list.Items[i] = rename(fromStored, item)
	}
	return list, nil
}

func (c renamingClient) Transact(ctx context.Context, t api.Transaction) (*api.TransactionResult, error) {
	t.Operations = slices.Clone(t.Operations)
	for i, op := range t.Operations {
		t.Operations[i].Object = rename(toStored, op.Object)
		t.Operations[i].Planned = rename(toStored, op.Planned)
	}

	result, err := c.Cluster.Transact(ctx, t)
	if result != nil {
		for i, o := range result.Objects {
			result.Objects[i] = rename(fromStored, o)
		}
	}
	return result, err
}
