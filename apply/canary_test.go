package apply_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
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

// No controller runs here, so the canary is inconclusive. An edit just before any of
// its later writes must not leave the Deployment held.
func TestCanaryRetriesRacedWrite(t *testing.T) {
	for name, raced := range map[string]int{"progress": 2, "restore": 3} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w, key := newWorld(t), api.Deployment.Key("default", "web")
			buildVersion := func(image string) *render.Bundle {
				return bundle(t, strings.Replace(deployment("web", image, ""), `"name":"web"`, `"name":"web","annotations":{"writ.dev/canary":"{timeout: 2s}"}`, 1))
			}
			readDeployment := func() *appsv1.Deployment {
				d, err := api.Decode[appsv1.Deployment](w.get(key))
				if err != nil {
					t.Fatal(err)
				}
				return d
			}
			w.apply(buildVersion("web:1"))
			old := readDeployment()
			set, err := json.Marshal(appsv1.ReplicaSet{
				TypeMeta:   metav1.TypeMeta{APIVersion: "apps/v1", Kind: "ReplicaSet"},
				ObjectMeta: metav1.ObjectMeta{Name: "web-1", Labels: old.Spec.Template.Labels, OwnerReferences: []metav1.OwnerReference{*metav1.NewControllerRef(old, api.Deployment.GVK())}},
				Spec:       appsv1.ReplicaSetSpec{Selector: old.Spec.Selector, Template: old.Spec.Template},
			})
			if err != nil {
				t.Fatal(err)
			}
			w.create(string(set))

			c := &racingClient{Client: w.user, race: func(n int) {
				if n == raced {
					w.change(w.system, key, func(tree map[string]any) { tree["spec"].(map[string]any)["revisionHistoryLimit"] = 4 })
				}
			}}
			next := buildVersion("web:2")
			err = apply.NewRun(c, w.plan(next), apply.RunOptions{CommitOptions: apply.CommitOptions{Bundle: next}, Canary: apply.CanaryOptions{Metrics: noMetrics{}}}).Execute(t.Context())
			if !errors.Is(err, apply.ErrFailed) || !strings.Contains(fmt.Sprint(err), "inconclusive") || c.count <= raced {
				t.Errorf("after %d transactions: %v", c.count, err)
			}
			if image := readDeployment().Spec.Template.Spec.Containers[0].Image; image != "web:1" || apply.DescribeCanary(w.get(key)) != "" {
				t.Errorf("the Deployment has the image %s and the canary %q", image, apply.DescribeCanary(w.get(key)))
			}
		})
	}
}

// noMetrics is a server without alerts. The canary has no pods and no queries.
type noMetrics struct{ apply.MetricsClient }

func (noMetrics) ListAlerts(context.Context, string) ([]api.Alert, error) { return nil, nil }
