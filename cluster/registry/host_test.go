package registry_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/registry"
	"github.com/writ-dev/writ/cluster/store"
)

// newIngress has one host: of a rule, of a certificate ("tls:HOST"), or none ("-").
func newIngress(t *testing.T, namespace, name, host, share string) object.Object {
	spec := fmt.Sprintf(`{"rules":[{"host":%q}]}`, strings.TrimPrefix(host, "-"))
	if host, isCertificate := strings.CutPrefix(host, "tls:"); isCertificate {
		spec = fmt.Sprintf(`{"rules":[{"host":"%s.test"}],"tls":[{"hosts":[%q]}]}`, namespace, host)
	}
	return doc(t, `{"apiVersion":"networking.k8s.io/v1","kind":"Ingress","metadata":{"namespace":%q,"name":%q,"annotations":{%q:%q}},"spec":%s}`,
		namespace, name, api.AnnotationShareHosts, share, spec)
}

func createNamespaces(t *testing.T, w *world, names ...string) {
	for _, name := range names {
		create(t, w.As(user), doc(t, `{"apiVersion":"v1","kind":"Namespace","metadata":{"name":%q}}`, name))
	}
}

// A step is "WHO VERB NAMESPACE/NAME [HOST [SHARE]]". "store" writes as a version
// without host owners did. want is the outcome of the last step, then the denied Ingresses.
func TestHostOwners(t *testing.T) {
	const first = "user create green/a x.example, "
	for name, c := range map[string]struct{ steps, want string }{
		"taken":                    {first + "user create blue/b x.example", "forbidden"},
		"by an edit":               {"user create blue/b b.example, " + first + "user update blue/b x.example", "forbidden"},
		"by a certificate":         {first + "user create blue/b tls:x.example", "forbidden"},
		"below a wildcard":         {"user create green/a *.example, user create blue/b x.example", "forbidden"},
		"below a shared wildcard":  {"user create green/a *.example *, user create blue/b x.example, user create red/c x.example", "forbidden"},
		"a wildcard above":         {first + "user create blue/b *.example, user create green/c x.example", "ok"},
		"without a host":           {"user create green/a -, user create blue/b -", "forbidden"},
		"freed":                    {first + "user delete green/a, user create blue/b x.example", "ok"},
		"not freed":                {first + "user create green/c x.example, user delete green/a, user create blue/b x.example", "forbidden"},
		"shared":                   {first + "user update green/a x.example blue, user create blue/b x.example", "ok"},
		"a guest cannot share":     {"user create green/a x.example blue, user create blue/b x.example red, user create red/c x.example", "forbidden"},
		"withdrawn":                {"user create green/a x.example blue, user create blue/b x.example, user update green/a x.example", "cuts off; blue/b"},
		"a denied guest edits":     {"user create green/a x.example blue, user create blue/b x.example, user update green/a x.example, user update blue/b x.example blue", "ok; blue/b"},
		"shared again":             {"user create green/a x.example blue, user create blue/b x.example, user update green/a x.example, user update green/a x.example *", "ok"},
		"the owner returns":        {"user create green/a x.example blue, user create blue/b x.example, user delete green/a, user create green/a x.example", "cuts off; blue/b"},
		"by an administrator":      {first + "admin create blue/b x.example, user update green/a x.example red", "is shared"},
		"an admission ends":        {first + "admin create blue/b x.example, user delete blue/b, user create blue/b x.example", "forbidden"},
		"stored":                   {"user store green/a x.example, user create blue/b x.example", "forbidden"},
		"stored shared":            {"user store blue/a x.example, user store green/b x.example, user create green/c x.example", "is shared"},
		"stored shared, confirmed": {"user store blue/a x.example, user store green/b x.example, user update blue/a x.example green", "ok"},
		"stored shared, a third":   {"user store blue/a x.example, user store green/b x.example, user create red/c x.example", "forbidden"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, nil)
			createNamespaces(t, w, "blue", "green", "red")
			got := "ok"
			for step := range strings.SplitSeq(c.steps, ", ") {
				if got == "forbidden" {
					t.Fatalf("the step before %q is forbidden", step)
				}
				got = runHostStep(t, w, append(strings.Fields(step), "", ""))
			}
			list, err := w.As(user).List(t.Context(), api.Ingress, api.ListOptions{})
			if err != nil {
				t.Fatal(err)
			}
			for _, o := range list.Items {
				if o.Meta().Annotations[api.AnnotationDeniedHosts] != "" {
					got += "; " + o.Namespace() + "/" + o.Name()
				}
			}
			if got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func runHostStep(t *testing.T, w *world, step []string) string {
	c := w.As(map[string]registry.User{"user": {Name: "user"}, "admin": user}[step[0]])
	namespace, name, _ := strings.Cut(step[2], "/")
	o := newIngress(t, namespace, name, step[3], step[4])
	var out registry.Outcome
	var err error
	switch step[1] {
	case "create":
		out, err = c.CreateWith(t.Context(), o, registry.WriteOptions{})
	case "update":
		out, err = c.UpdateWith(t.Context(), o, registry.WriteOptions{})
	case "delete":
		out, err = c.DeleteWith(t.Context(), o.Key(), registry.DeleteOptions{})
	case "store":
		_, err = store.Local(w.store).Propose(t.Context(), store.Command{Mutations: []store.Mutation{{Key: o.Key(), Object: o.JSON(), ExpectAbsent: true}}})
	}
	if apierrors.IsForbidden(err) {
		return "forbidden"
	} else if err != nil {
		t.Fatal(err)
	}
	for _, warning := range []string{"cuts off", "is shared"} {
		if strings.Contains(strings.Join(out.Warnings, "\n"), warning) {
			return warning
		}
	}
	return "ok"
}

func TestConcurrentHostClaims(t *testing.T) {
	w := newWorld(t, nil)
	namespaces := []string{"a", "b", "c", "d"}
	createNamespaces(t, w, namespaces...)
	const hosts = 50
	var wg sync.WaitGroup
	for _, namespace := range namespaces {
		wg.Go(func() {
			for i := range hosts {
				o := newIngress(t, namespace, fmt.Sprint("i", i), fmt.Sprintf("h%d.example", i), "")
				if _, err := w.As(registry.User{Name: namespace}).Create(t.Context(), o); err != nil && !apierrors.IsForbidden(err) {
					t.Error(err)
				}
			}
		})
	}
	wg.Wait()
	if list, err := w.As(user).List(t.Context(), api.Ingress, api.ListOptions{}); err != nil || len(list.Items) != hosts {
		t.Errorf("%d Ingresses for %d hosts, %v", len(list.Items), hosts, err)
	}
}
