package apply_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/writ-dev/writ/apply"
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
		fields  string
		after   []string
		refusal string
	}{
		"unready":          {gated, []string{next}, "start: ready"},
		"name taken":       {named, []string{next, formatInstanceDependency("main", named)}, "bindingName"},
		"no rollout":       {gated, []string{old}, ""},
		"consumer removed": {gated, []string{deployment("other", "web:2", "")}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.user = w.system
			db := formatInstanceDependency("db", c.fields)
			w.apply(bundle(t, append(buildInstanceClass(), old, db)...))

			after := bundle(t, append(buildInstanceClass(), c.after...)...)
			_, err := apply.Compute(t.Context(), w.user, after, apply.Options{Release: "app"})
			if (err != nil) != (c.refusal != "") || !strings.Contains(fmt.Sprint(err), c.refusal) {
				t.Fatalf("got %v, want the refusal %q", err, c.refusal)
			}

			// The refusal's hint works.
			w.apply(bundle(t, append(buildInstanceClass(), old, strings.Replace(db, `"delete"`, `"retain"`, 1))...))
			w.plan(after)
		})
	}
}
