package canary

import (
	"context"
	"errors"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
)

var errSwept = errors.New("the sweeper began to end the canary")

// oneDeployment fails the list of ReplicaSets, with which the end of a canary begins.
type oneDeployment struct {
	api.Client
	live object.Object
}

func (c oneDeployment) Get(context.Context, object.Key) (object.Object, error) { return c.live, nil }

func (oneDeployment) List(context.Context, api.Kind, api.ListOptions) (*api.List, error) {
	return nil, errSwept
}

func TestSweeperLeavesRestoredCanary(t *testing.T) {
	for name, test := range map[string]struct {
		heartbeat string
		want      error
	}{
		"as restored":           {heartbeat: "1"},
		"continued by an apply": {heartbeat: "2", want: errSwept},
	} {
		t.Run(name, func(t *testing.T) {
			d := &appsv1.Deployment{
				Namespace: "default", Name: "web",
				Labels:      map[string]string{api.LabelCanaryHeartbeat: "1"},
				Annotations: map[string]string{api.AnnotationCanaryState: `{"stable":"web-old"}`}}
			d.Spec.Selector = &metav1.LabelSelector{MatchLabels: map[string]string{"app": "web"}}
			d.Annotations[api.AnnotationHeld] = api.FormatCanaryHold(&d.ObjectMeta)
			d.Labels[api.LabelCanaryHeartbeat] = test.heartbeat
			live, err := api.Encode(api.Deployment, d)
			if err != nil {
				t.Fatal(err)
			}

			longAgo := sighting{heartbeat: test.heartbeat, at: time.Now().Add(-2 * MaxSilence)}
			s := &sweeper{Env: controller.Env{Client: oneDeployment{live: live}}.WithDefaults(), seen: map[object.Key]sighting{live.Key(): longAgo}}
			if _, err := s.reconcile(t.Context(), live.Key()); !errors.Is(err, test.want) {
				t.Errorf("got %v, want %v", err, test.want)
			}
		})
	}
}
