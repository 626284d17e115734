package canary

import (
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

func TestFindEdit(t *testing.T) {
	for name, test := range map[string]struct {
		edit func(*appsv1.DeploymentSpec)
		want string
	}{
		"scaled":          {func(s *appsv1.DeploymentSpec) { s.Replicas = new(int32(5)) }, ""},
		"paused":          {func(s *appsv1.DeploymentSpec) { s.Paused = true }, failurePaused.Failure},
		"minReadySeconds": {func(s *appsv1.DeploymentSpec) { s.MinReadySeconds = 1 }, failureReleased.Failure},
		"maxUnavailable":  {func(s *appsv1.DeploymentSpec) { s.Strategy.RollingUpdate.MaxUnavailable = new(intstr.FromInt32(1)) }, failureReleased.Failure},
		"Recreate":        {func(s *appsv1.DeploymentSpec) { s.Strategy = appsv1.DeploymentStrategy{Type: "Recreate"} }, failureReleased.Failure},
	} {
		d := &appsv1.Deployment{Spec: appsv1.DeploymentSpec{
			MinReadySeconds: int32(holdSeconds),
			Strategy:        appsv1.DeploymentStrategy{RollingUpdate: &appsv1.RollingUpdateDeployment{MaxUnavailable: new(intstr.FromInt32(0))}},
		}}
		test.edit(&d.Spec)
		if got := findEdit(d, State{}).Failure; got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
