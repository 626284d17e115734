package apply_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/go-cmp/cmp"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/registry"
)

// readCounter counts the objects that a client receives.
type readCounter struct {
	api.Client
	objects atomic.Int64
}

func (c *readCounter) Get(ctx context.Context, k object.Key) (object.Object, error) {
	c.objects.Add(1)
	return c.Client.Get(ctx, k)
}

func (c *readCounter) List(ctx context.Context, k api.Kind, o api.ListOptions) (*api.List, error) {
	list, err := c.Client.List(ctx, k, o)
	if err == nil {
		c.objects.Add(int64(len(list.Items)))
	}
	return list, err
}

// unindexedServer forbids api.FieldRefersTo, so that a plan lists whole kinds.
type unindexedServer struct{ api.Client }

func (c unindexedServer) List(ctx context.Context, k api.Kind, o api.ListOptions) (*api.List, error) {
	if strings.Contains(o.FieldSelector, api.FieldRefersTo) {
		return nil, apierrors.NewForbidden(schema.GroupResource{Resource: k.Resource}, "", errors.New("no selectors"))
	}
	return c.Client.List(ctx, k, o)
}

func writeNamespace(name string) string {
	return fmt.Sprintf(`{apiVersion: v1, kind: Namespace, metadata: {name: %s}}`, name)
}

func writeAlias(name, host string) string {
	return fmt.Sprintf(`{apiVersion: v1, kind: Service, metadata: {name: %s}, spec: {type: ExternalName, externalName: %q}}`, name, host)
}

// writeCaller returns a Deployment named client, and its Dependency.
func writeCaller(target string) []string {
	return []string{
		deployment("client", "client:1", ""),
		fmt.Sprintf(`{apiVersion: writ.dev/v1alpha1, kind: Dependency, metadata: {name: client}, spec: {consumer: {kind: Deployment, name: client}, target: %s}}`, target),
	}
}

func writeProvider(targetPort int) []string {
	return []string{
		deployment("db", "db:1", ""),
		fmt.Sprintf(`{apiVersion: v1, kind: Service, metadata: {name: db}, spec: {selector: {app: db}, ports: [{port: 80, targetPort: %d}]}}`, targetPort),
	}
}

const (
	storeClass = `{apiVersion: writ.dev/v1alpha1, kind: ServiceClass, metadata: {name: store}, spec: {}}`
	storeOffer = `{apiVersion: writ.dev/v1alpha1, kind: Offer, metadata: {name: db}, spec: {class: store, visibility: [public], backend: {workload: {kind: Deployment, name: db}}}}`
	anyStore   = `{class: store, instance: any}`
	shopDB     = `{service: {namespace: shop, name: db}}`
)

// planRelease plans a release that has its namespace and is named after it.
func (w *world) planRelease(c api.Client, name string, docs []string) (*apply.Plan, error) {
	b := bundleIn(w.t, name, convertToJSON(w.t, append(slices.Clone(docs), writeNamespace(name)))...)
	return apply.Compute(w.t.Context(), c, b, apply.Options{Release: name, Namespace: name})
}

func (w *world) applyRelease(name string, docs ...string) {
	w.t.Helper()
	p, err := w.planRelease(w.user, name, docs)
	if err == nil {
		_, err = applyWithoutWait(w.t.Context(), w.user, p, apply.CommitOptions{})
	}
	if err != nil {
		w.t.Fatalf("apply %s: %v", name, err)
	}
}

func TestPlanReadsOnlyRelatedNamespaces(t *testing.T) {
	type release struct {
		name string
		docs []string
	}
	shop := release{"shop", writeProvider(8080)}
	offeringShop := release{"shop", append(writeProvider(8080), storeOffer)}
	classes := release{"classes", []string{storeClass}}
	front := release{"front", []string{writeAlias("db", "db.shop.svc.cluster.local.")}}

	for name, test := range map[string]struct {
		applied  []release
		planned  release
		readsAll bool
	}{
		"a caller": {
			applied: []release{shop, {"web", writeCaller(shopDB)}},
			planned: release{"shop", writeProvider(9090)},
		},
		"a caller with its own alias": {
			applied: []release{shop, {"web", append(writeCaller(`{service: {name: db}}`), front.docs...)}},
			planned: release{"shop", writeProvider(9090)},
		},
		"a caller with an alias of a third namespace": {
			applied: []release{shop, front, {"web", writeCaller(`{service: {namespace: front, name: db}}`)}},
			planned: release{"shop", writeProvider(9090)},
		},
		"a caller that has chosen any instance": {
			applied: []release{classes, offeringShop, {"web", writeCaller(anyStore)}},
			planned: release{"shop", append(writeProvider(9090), storeOffer)},
		},
		"a caller that waits for any instance": {
			applied:  []release{classes, {"shop", writeProvider(9090)}, {"web", writeCaller(anyStore)}},
			planned:  release{"shop", append(writeProvider(9090), storeOffer)},
			readsAll: true,
		},
		"a provider": {
			applied: []release{{"shop", writeProvider(9090)}},
			planned: release{"web", writeCaller(shopDB)},
		},
		"a provider behind an alias": {
			applied: []release{{"shop", writeProvider(9090)}, front},
			planned: release{"web", writeCaller(`{service: {namespace: front, name: db}}`)},
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.user = w.registry.As(registry.User{Name: "admin", Groups: []string{"system:masters"}}) // consents for the providers
			for _, r := range test.applied {
				w.applyRelease(r.name, r.docs...)
			}
			plan := func(c api.Client) (*apply.Plan, int64) {
				counter := &readCounter{Client: c}
				p, err := w.planRelease(counter, test.planned.name, test.planned.docs)
				if err != nil {
					t.Fatal(err)
				}
				return p, counter.objects.Load()
			}

			_, alone := plan(w.user)
			for i := range 3 {
				unrelated := fmt.Sprint("unrelated", i)
				w.applyRelease(unrelated, append(writeProvider(8080), writeCaller(`{service: {name: db}}`)...)...)
				w.applyRelease(unrelated+"-web", writeCaller(`{service: {name: db, namespace: `+unrelated+`}}`)...)
			}
			got, beside := plan(w.user)
			if beside != alone && !test.readsAll {
				t.Errorf("the plan reads %d objects alone, and %d beside unrelated namespaces", alone, beside)
			}

			isExpected := func(a apply.Access) bool {
				return a.FormatConsumer() == "web/Deployment/client" && strings.HasPrefix(a.Target, "shop/db") && (a.Port == 9090 || test.readsAll)
			}
			if !slices.ContainsFunc(got.Opened, isExpected) {
				t.Errorf("the plan opens %+v, want a connection from web to shop", got.Opened)
			}

			want, _ := plan(unindexedServer{w.user})
			if diff := cmp.Diff([][]apply.Access{want.Opened, want.Closed}, [][]apply.Access{got.Opened, got.Closed}); diff != "" {
				t.Errorf("opened and closed (-all namespaces +related ones):\n%s", diff)
			}
		})
	}
}

func TestPlanFindsOwnersInOtherNamespaces(t *testing.T) {
	for name, doc := range map[string]string{
		"in the release's namespace": `{apiVersion: v1, kind: ConfigMap, metadata: {namespace: shop, name: shared}}`,
		"in a third namespace":       `{apiVersion: v1, kind: ConfigMap, metadata: {namespace: default, name: shared}}`,
		"a namespace":                writeNamespace("shared"),
		"cluster-scoped":             storeClass,
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.applyRelease("shop")
			w.applyRelease("platform", doc)

			for _, c := range []api.Client{w.user, unindexedServer{w.user}} {
				_, err := w.planRelease(c, "shop", []string{doc})
				if err == nil || !strings.Contains(err.Error(), "belongs to release platform/platform") {
					t.Errorf("%T: got the error %v, want the owner", c, err)
				}
			}
		})
	}
}
