package pod

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
)

func TestVariablesSeeTheBindingRoot(t *testing.T) {
	reader := corev1.EnvVar{Name: "FILE", Value: "$(SERVICE_BINDING_ROOT)/db/uri"}
	ownRoot := corev1.EnvVar{Name: api.BindingRootVariable, Value: "/own"}

	for want, variables := range map[string][]corev1.EnvVar{
		"/bindings/db/uri": {reader},
		"/own/db/uri":      {ownRoot, reader},
		reader.Value:       {reader, ownRoot},
	} {
		w := &Worker{pod: testPod(corev1.RestartPolicyNever, "main")}
		w.o.Dir = t.TempDir()
		w.pod.Annotations = map[string]string{api.AnnotationBindings: "true"}

		env, err := w.environment(t.Context(), &corev1.Container{Env: variables})
		if err != nil {
			t.Fatal(err)
		}
		if got := env.values[reader.Name]; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
