package apply_test

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/diagnose"
	"github.com/writ-dev/writ/apply/internal/canary"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/render"
)

// racingClient calls race before each transaction, counted from 1.
type racingClient struct {
	api.Client
	count int
	race  func(n int)
}

func (c *racingClient) Transact(ctx context.Context, t api.Transaction) (*api.TransactionResult, error) {
	if !t.DryRun {
		c.count++
		c.race(c.count)
	}
	return c.Client.Transact(ctx, t)
}

var canaryKey = api.Deployment.Key("default", "web")

// runInconclusiveCanary applies a second version through c. No controller runs here,
// so its canary must end as inconclusive, with the first version restored.
func runInconclusiveCanary(t *testing.T, w *world, c api.Client, o apply.CommitOptions) *render.Bundle {
	buildVersion := func(image string) *render.Bundle {
		return bundle(t, strings.Replace(deployment("web", image, ""), `"name":"web"`, `"name":"web","annotations":{"writ.dev/canary":"{timeout: 5s}"}`, 1))
	}
	readDeployment := func() *appsv1.Deployment {
		d, err := api.Decode[appsv1.Deployment](w.get(canaryKey))
		if err != nil {
			t.Fatal(err)
		}
		return d
	}
	w.apply(buildVersion("web:1"))
	old := readDeployment()
	set, err := json.Marshal(appsv1.ReplicaSet{
		APIVersion: "apps/v1", Kind: "ReplicaSet",
		Name: "web-1", Labels: old.Spec.Template.Labels, OwnerReferences: []metav1.OwnerReference{*metav1.NewControllerRef(old, api.Deployment.GVK())},
		Spec: appsv1.ReplicaSetSpec{Selector: old.Spec.Selector, Template: old.Spec.Template},
	})
	if err != nil {
		t.Fatal(err)
	}
	w.create(string(set))

	o.Bundle, o.Metrics = buildVersion("web:2"), noMetrics{}
	err = execute(t.Context(), c, w.plan(o.Bundle), o)
	if findStatus(err) != apply.Failed || !strings.Contains(fmt.Sprint(err), "inconclusive") {
		t.Errorf("got %v, want an inconclusive canary", err)
	}
	if image, held := readDeployment().Spec.Template.Spec.Containers[0].Image, canary.Describe(w.get(canaryKey)); image != "web:1" || held != "" {
		t.Errorf("the Deployment has the image %s and the canary %q", image, held)
	}
	return o.Bundle
}

// An edit just before any of a canary's later writes must not leave the Deployment held.
func TestCanaryRetriesRacedWrite(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	for name, raced := range map[string]int{"progress": 2, "restore": 3} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			c := &racingClient{Client: w.user, race: func(n int) {
				if n == raced {
					w.change(w.system, canaryKey, func(tree map[string]any) { tree["spec"].(map[string]any)["revisionHistoryLimit"] = 4 })
				}
			}}
			if runInconclusiveCanary(t, w, c, apply.CommitOptions{}); c.count <= raced {
				t.Errorf("there were only %d transactions", c.count)
			}
		})
	}
}

// crashingClient loses the response to its second transaction, and then answers nothing while isDown.
type crashingClient struct {
	api.Client
	count           int
	commits, isDown bool
}

var errDown = apierrors.NewServiceUnavailable("connection refused")

func (c *crashingClient) Get(ctx context.Context, k object.Key) (object.Object, error) {
	if c.isDown {
		return object.Object{}, errDown
	}
	return c.Client.Get(ctx, k)
}

func (c *crashingClient) Transact(ctx context.Context, t api.Transaction) (*api.TransactionResult, error) {
	if c.isDown {
		return nil, errDown
	} else if !t.DryRun {
		if c.count++; c.count == 2 {
			c.isDown, t.DryRun = true, !c.commits
			_, err := c.Client.Transact(ctx, t)
			return nil, cmp.Or[error](err, errDown)
		}
	}
	return c.Client.Transact(ctx, t)
}

// An outage during a write of the state is waited for like any other. Progress reports only stored states.
func TestCanaryOutlastsLostWrite(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	for name, commits := range map[string]bool{"committed": true, "dropped": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			c, outages := &crashingClient{Client: w.user, commits: commits}, 0
			runInconclusiveCanary(t, w, c, apply.CommitOptions{Patience: time.Millisecond, Progress: func(p apply.Progress) {
				if stored := canary.Describe(w.get(canaryKey)); strings.HasPrefix(p.Status.Message, "canary step") && !strings.Contains(stored, p.Status.Message) {
					t.Errorf("reported %q while the stored state is %q", p.Status.Message, stored)
				} else if strings.Contains(p.Status.Message, "the cluster cannot be read") {
					c.isDown = false
					outages++
				}
			}})
			if outages != 1 {
				t.Errorf("%d outages were reported, want 1", outages)
			}
		})
	}
}

// noMetrics is a server without alerts. The canary has no pods and no queries.
type noMetrics struct{ diagnose.MetricsClient }

func (noMetrics) ListAlerts(context.Context, string) ([]api.Alert, error) { return nil, nil }

// Deleting a Deployment must not be a way around its failed canary.
func TestFailedCanaryOutlastsItsDeployment(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()
	w := newWorld(t)
	failed := runInconclusiveCanary(t, w, w.user, apply.CommitOptions{})
	if err := w.user.Delete(t.Context(), canaryKey, ""); err != nil {
		t.Fatal(err)
	}

	_, err := apply.Compute(t.Context(), w.user, failed, apply.Options{Release: "app"})
	if !strings.Contains(fmt.Sprint(err), "its last canary has not passed") {
		t.Errorf("got %v, want a refusal", err)
	}
	if _, err := apply.Compute(t.Context(), w.user, failed, apply.Options{Release: "app", SkipCanaries: true}); err != nil {
		t.Error(err)
	}
}

func TestCanaryNamesUnwatchedConsumers(t *testing.T) {
	buildVersion := func(image string) *render.Bundle {
		web := strings.Replace(deployment("web", image, ""), `"name":"web"`, `"name":"web","annotations":{"writ.dev/canary":"{}"}`, 1)
		return bundle(t, web, service("web"), `{"apiVersion":"writ.dev/v1alpha1","kind":"Offer","metadata":{"name":"web"},"spec":{"backend":{"workload":{"kind":"Deployment","name":"web"}}}}`)
	}

	w := newWorld(t)
	w.apply(buildVersion("web:1"))
	w.status(api.OfferKind.Key("default", "web"), `{"consumers":[{"workload":"billing/Deployment/invoices","uid":"1","phase":"Ready"}]}`)

	if got := fmt.Sprint(w.plan(buildVersion("web:2")).Warnings); !strings.Contains(got, "does not see the alerts of billing/Deployment/invoices") {
		t.Errorf("got the warnings %s", got)
	}
}
