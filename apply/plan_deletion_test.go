package apply_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
)

// buildInstanceClass returns the class "store", whose instances have a claim.
func buildInstanceClass() []string {
	const name = `{"$name":""}`
	workload := strings.ReplaceAll(deployment("NAME", "store:1", ""), `"NAME"`, name)
	return []string{
		`{"apiVersion":"writ.dev/v1alpha1","kind":"ServiceClass","metadata":{"name":"store"},"spec":{"blueprint":"store"}}`,
		`{"apiVersion":"writ.dev/v1alpha1","kind":"Blueprint","metadata":{"name":"store"},"spec":{"objects":[` + workload + `,
			{"apiVersion":"v1","kind":"PersistentVolumeClaim","metadata":{"name":` + name + `},"spec":{"accessModes":["ReadWriteOnce"],"resources":{"requests":{"storage":"1Mi"}}}},
			{"apiVersion":"v1","kind":"Service","metadata":{"name":` + name + `},"spec":{"selector":{"app":` + name + `},"ports":[{"port":5432}]}},
			{"apiVersion":"writ.dev/v1alpha1","kind":"Offer","metadata":{"name":` + name + `},"spec":{"backend":{"workload":{"kind":"Deployment","name":` + name + `}}}}]}}`,
	}
}

func formatInstanceDependency(name, more string) string {
	return `{"apiVersion":"writ.dev/v1alpha1","kind":"Dependency","metadata":{"name":"` + name + `"},
		"spec":{"consumer":{"kind":"Deployment","name":"web"},"target":{"class":"store"},"deletionPolicy":"delete"` + more + `}}`
}

func TestInstanceDataOutlastsRollout(t *testing.T) {
	const gated, named = `,"start":"ready"`, `,"bindingName":"db"`
	old, next := deployment("web", "web:1", ""), deployment("web", "web:2", "")

	for name, c := range map[string]struct {
		fields     string
		after      []string
		isDeferred bool
	}{
		"unready":          {gated, []string{next}, true},
		"name taken":       {named, []string{next, formatInstanceDependency("main", named)}, true},
		"no rollout":       {gated, []string{old}, false},
		"consumer removed": {gated, []string{deployment("other", "web:2", "")}, true},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.user = w.system
			db := formatInstanceDependency("db", c.fields)
			w.apply(bundle(t, append(buildInstanceClass(), old, db)...))

			after := bundle(t, append(buildInstanceClass(), c.after...)...)
			p := w.plan(after)

			instance := api.ServiceInstanceKind.Key("default", "db")
			i := slices.IndexFunc(p.Objects, func(o apply.ObjectPlan) bool { return o.Key == instance && o.Action == apply.Delete })
			if i < 0 || slices.Contains(p.ListDeferred(), p.Objects[i].Key) != c.isDeferred {
				t.Errorf("want the deletion of %s, deferred: %t; got %+v", instance, c.isDeferred, p.Objects)
			}
		})
	}
}
