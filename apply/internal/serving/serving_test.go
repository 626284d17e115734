package serving

import (
	"testing"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

func parse(t *testing.T, apiVersion, kind, spec string) object.Object {
	t.Helper()
	o, err := object.Parse([]byte(`{"apiVersion":"` + apiVersion + `","kind":"` + kind + `","metadata":{"name":"web","namespace":"shop"},"spec":` + spec + `}`))
	if err != nil {
		t.Fatal(err)
	}
	return o
}

func buildDeployment(t *testing.T, podSpec string) object.Object {
	return parse(t, "apps/v1", "Deployment", `{"template":{"metadata":{"labels":{"app":"web"}},"spec":`+podSpec+`}}`)
}

func TestExplainConflict(t *testing.T) {
	claims := []object.Object{parse(t, "v1", "PersistentVolumeClaim", `{"accessModes":["ReadWriteMany"]}`)}
	for _, c := range []struct {
		conflicts bool
		podSpec   string
	}{
		{false, `{"containers":[{"ports":[{"containerPort":80}]}]}`},
		{true, `{"containers":[{"ports":[{"containerPort":80,"hostPort":8080}]}]}`},
		{true, `{"hostNetwork":true,"containers":[{"ports":[{"containerPort":80}]}]}`},
		{false, `{"volumes":[{"persistentVolumeClaim":{"claimName":"web"}}]}`},
		{true, `{"volumes":[{"persistentVolumeClaim":{"claimName":"unknown"}}]}`},
		{true, `{"affinity":{"podAntiAffinity":{"requiredDuringSchedulingIgnoredDuringExecution":[{"labelSelector":{"matchLabels":{"app":"web"}}}]}}}`},
	} {
		d := buildDeployment(t, c.podSpec)
		if why := ExplainConflict(d, d, claims); (why != "") != c.conflicts {
			t.Errorf("%s: got %q, want a conflict: %t", c.podSpec, why, c.conflicts)
		}
	}
}

func TestIsReachedThrough(t *testing.T) {
	backend := Backend{Workload: buildDeployment(t, "{}"), Services: []object.Key{api.Service.Key("shop", "web")}}
	for name, want := range map[string]bool{`"web"`: true, `"website"`: false} {
		for _, o := range []object.Object{
			parse(t, "v1", "Service", `{"selector":{"app":`+name+`}}`),
			parse(t, "networking.k8s.io/v1", "Ingress", `{"defaultBackend":{"service":{"name":`+name+`}}}`),
			parse(t, "networking.k8s.io/v1", "NetworkPolicy", `{"podSelector":{"matchLabels":{"app":"client"}},"egress":[{"to":[{"podSelector":{"matchLabels":{"app":`+name+`}}}]}]}`),
			parse(t, "gateway.networking.k8s.io/v1", "HTTPRoute", `{"rules":[{"backendRefs":[{"name":`+name+`}]}]}`),
			parse(t, "writ.dev/v1alpha1", "Offer", `{"backend":{"workload":{"kind":"Deployment","name":`+name+`}}}`),
			parse(t, "writ.dev/v1alpha1", "Dependency", `{"target":{"service":{"name":`+name+`}}}`),
		} {
			if got := backend.IsReachedThrough(o); got != want {
				t.Errorf("%s: got %t, want %t", o.JSON(), got, want)
			}
		}
	}
}
