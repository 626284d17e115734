package apply_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/render"
)

// drawDocuments returns ConfigMaps that are updated or replaced, in random waves, and hooks
// that succeed at once.
func drawDocuments(r *rand.Rand) (docs []string) {
	add := func(name, annotations string, immutable bool) {
		docs = append(docs, fmt.Sprintf(`{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":%q,"annotations":{%s}},"immutable":%t,"data":{"v":"%d"}}`, name, annotations, immutable, r.IntN(2)))
	}
	for i := range 5 {
		annotations := fmt.Sprintf(`"argocd.argoproj.io/sync-wave":"%d"`, r.IntN(3))
		if r.IntN(4) == 0 {
			annotations += `,"helm.sh/hook":"pre-install,pre-upgrade,pre-rollback"`
		}
		if i == 0 || r.IntN(4) > 0 {
			add(fmt.Sprint("c", i), annotations, i%2 == 0)
		}
	}
	for _, phase := range []string{"PreSync", "PostSync"} {
		if r.IntN(3) > 0 {
			docs = append(docs, fmt.Sprintf(`{"apiVersion":"rbac.authorization.k8s.io/v1","kind":"Role","metadata":{"name":%q,"annotations":{"argocd.argoproj.io/hook":%q}}}`, strings.ToLower(phase), phase))
		}
	}
	return docs
}

// interrupter cancels an apply in place of one of its commits.
type interrupter struct {
	api.Client
	left   int
	cancel context.CancelFunc
}

func (c *interrupter) Transact(ctx context.Context, t api.Transaction) (*api.TransactionResult, error) {
	if !t.DryRun {
		if c.left--; c.left < 0 {
			c.cancel()
			return nil, apierrors.NewBadRequest("interrupted")
		}
	}
	return c.Client.Transact(ctx, t)
}

// Whatever was interrupted before, an apply leaves an empty plan, and a delete leaves nothing.
func TestInventoryFollowsStages(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()
	for seed := range testenv.ChooseRounds(10, 40) {
		check := func(t *testing.T) {
			w, r := newWorld(t), rand.New(rand.NewPCG(seed, 0))
			run := func(p *apply.Plan, b *render.Bundle, commits int) bool {
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				c := &interrupter{w.user, commits, cancel}
				err := execute(ctx, c, p, apply.CommitOptions{Bundle: b, Accept: acceptAll(p)})
				if err != nil && c.left >= 0 {
					t.Fatalf("apply: %v", err)
				}
				return err == nil
			}
			var b *render.Bundle
			for step := range 5 {
				if b == nil || r.IntN(4) > 0 {
					b = bundle(t, drawDocuments(r)...)
				}
				if !run(w.plan(b), b, []int{100, r.IntN(6)}[r.IntN(2)]) {
					continue
				}
				if p := w.plan(b); !p.Empty() || p.Record != nil || len(p.Warnings) > 0 {
					t.Fatalf("step %d leaves a plan: %v %v", step, p.Differences(), p.Warnings)
				}
			}
			b = render.FromObjects(nil)
			p, err := apply.Compute(t.Context(), w.user, b, apply.Options{Release: "app", Forget: true})
			if err != nil {
				t.Fatalf("delete: %v", err)
			}
			if len(p.Warnings) > 0 {
				t.Errorf("delete warns: %v", p.Warnings)
			}
			run(p, b, 100)
			for _, kind := range []api.Kind{api.ConfigMap, api.Role} {
				left, err := w.user.List(t.Context(), kind, api.ListOptions{})
				if err != nil {
					t.Fatal(err)
				}
				for _, o := range left.Items {
					t.Errorf("delete leaves %s", o.Key())
				}
			}
		}
		t.Run(fmt.Sprint(seed), func(t *testing.T) { synctest.Test(t, check) }) // hooks are polled
	}
}

func TestDeleteSparesOtherHooks(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.apply(bundle(t, `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"a"}}`))
	for name, run := range map[string]string{"stray": "default/app/2/pre-apply/x", "foreign": "default/other/2/pre-apply/x", "trimmed": "default/app/0/pre-apply/x"} {
		w.create(fmt.Sprintf(`{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":%q,"annotations":{%q:%q}}}`, name, api.AnnotationHookRun, run))
	}
	p, err := apply.Compute(t.Context(), w.user, render.FromObjects(nil), apply.Options{Release: "app", Forget: true})
	if err != nil {
		t.Fatal(err)
	}
	if len(p.Objects) != 2 || p.Objects[0].Key.Name != "stray" || p.Objects[1].Key.Name != "a" {
		t.Errorf("delete plans %v, want only a and stray", p.Differences())
	}
}
