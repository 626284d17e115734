package run

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// unlistingClient may list nothing.
type unlistingClient struct{ api.Client }

func (unlistingClient) List(_ context.Context, k api.Kind, _ api.ListOptions) (*api.List, error) {
	return nil, apierrors.NewForbidden(schema.GroupResource{Resource: k.Resource}, "", errors.New("no role"))
}

func TestUnlistedOldPodsAreReported(t *testing.T) {
	r := labelsStep{New(unlistingClient{}, &plan.Plan{}, Options{}).session}
	for range 2 {
		_, err := r.listPodsOf(t.Context(), "shop", nil)
		if err != nil || strings.Count(fmt.Sprint(r.result.Warnings), "list pods in namespace shop") != 1 {
			t.Errorf("got %v and the warnings %q", err, r.result.Warnings)
		}
	}
}

// podClient lists one pod, and no other object.
type podClient struct {
	api.Client
	pod object.Object
}

func (c podClient) List(_ context.Context, k api.Kind, _ api.ListOptions) (*api.List, error) {
	if k.Resource != api.Pod.Resource {
		return &api.List{}, nil
	}
	return &api.List{Items: []object.Object{c.pod}}, nil
}

func TestDeletedPodIsAwaitedUntilItIsOverdue(t *testing.T) {
	parse := func(text string) object.Object {
		o, err := object.Parse([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		return o
	}
	workload := parse(`{"apiVersion":"apps/v1","kind":"StatefulSet","metadata":{"name":"web","namespace":"shop","uid":"1"},"spec":{"template":{}}}`)
	p := &plan.Plan{Objects: []plan.ObjectPlan{{Key: workload.Key(), Action: plan.Update, Base: plan.NewBase(workload)}}}

	for _, test := range []struct {
		name       string
		phase      string
		sinceGrace time.Duration
		isAwaited  bool
		warnings   int
	}{
		{name: "within its grace period", phase: "Running", sinceGrace: -time.Hour, isAwaited: true},
		{name: "on a late node", phase: "Running", sinceGrace: 10 * time.Second, isAwaited: true},
		{name: "on a lost node", phase: "Running", sinceGrace: time.Hour, warnings: 1},
		{name: "ended", phase: "Failed", sinceGrace: time.Hour},
	} {
		t.Run(test.name, func(t *testing.T) {
			pod := parse(fmt.Sprintf(`{"apiVersion":"v1","kind":"Pod","spec":{"nodeName":"busy"},"status":{"phase":%q},
				"metadata":{"name":"web-0","namespace":"shop","deletionTimestamp":%q,
				"ownerReferences":[{"apiVersion":"apps/v1","kind":"StatefulSet","name":"web","uid":"1","controller":true}]}}`,
				test.phase, time.Now().Add(-test.sinceGrace).UTC().Format(time.RFC3339)))
			r := New(podClient{pod: pod}, p, Options{})

			old, err := drainer{r.session}.findOldPods(t.Context(), nil)
			if err != nil || (old.stopping == pod.Key()) != test.isAwaited {
				t.Errorf("got the stopping pod %q and the error %v", old.stopping, err)
			}
			if got := (labelsStep{r.session}).needsRolloutPolicy(pod, nil); got != test.isAwaited {
				t.Errorf("it needs the rollout policies: %t", got)
			}
			if got := strings.Count(fmt.Sprint(r.result.Warnings), "node busy has not confirmed the end of Pod shop/web-0"); got != test.warnings {
				t.Errorf("got the warnings %q", r.result.Warnings)
			}
		})
	}
}
