package controller_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	. "github.com/writ-dev/writ/cluster/internal/clustertest"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/registry"
)

func TestRequeue(t *testing.T) {
	failure := errors.New("failed")
	conflict := apierrors.NewConflict(corev1.Resource("secrets"), "a", failure)
	for name, c := range map[string]struct {
		results []error // nil requeues after 10 seconds
		want    []int   // the second of each reconcile
	}{
		"backoff doubles up to its limit":   {[]error{failure, failure, failure, failure}, []int{0, 1, 3, 7, 11}},
		"success resets backoff":            {[]error{failure, failure, nil, failure}, []int{0, 1, 3, 13, 14}},
		"later result replaces the delay":   {[]error{conflict, nil}, []int{0, 0, 10}},
		"first conflict is retried at once": {[]error{conflict, conflict}, []int{0, 0, 2}},
	} {
		var got []int
		reconcile := func(context.Context, object.Key) (controller.Result, error) {
			if got = append(got, time.Now().Second()); len(got) > len(c.results) {
				return controller.Result{}, nil
			}
			return controller.Result{RequeueAfter: 10 * time.Second}, c.results[len(got)-1]
		}
		check := func(context.Context, *registry.Client) error {
			if !slices.Equal(got, c.want) {
				return fmt.Errorf("reconciled at %v, want %v", got, c.want)
			}
			return nil
		}
		Cases{name: {Create("Secret/a"), Advance(time.Minute), check}}.Run(t, func(env controller.Env) (*controller.Controller, error) {
			return controller.New(controller.Options{
				Name: "test", Env: env, Watches: []controller.Watch{{Kind: api.Secret}},
				Reconciler: controller.Func(reconcile), MinBackoff: time.Second, MaxBackoff: 4 * time.Second,
			})
		})
	}
}
