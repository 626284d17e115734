package apply_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// nodeBlindClient is a tenant who may not list Leases.
type nodeBlindClient struct{ api.Client }

func (c nodeBlindClient) List(ctx context.Context, k api.Kind, o api.ListOptions) (list *api.List, err error) {
	if k.Kind == api.Lease.Kind {
		return list, apierrors.NewForbidden(schema.GroupResource{Resource: k.Resource}, "", fmt.Errorf("no role"))
	}
	return c.Client.List(ctx, k, o)
}

func TestRunWarnsOfNodesBehind(t *testing.T) {
	route := func(host string) string {
		return `{"apiVersion":"networking.k8s.io/v1","kind":"Ingress","metadata":{"name":"web"},"spec":{"rules":[{"host":"` + host + `"}]}}`
	}
	other, edge := configMap("a", "k", "1"), dependency("d", "web", "db", "http")
	for name, c := range map[string]struct {
		before, after string
		alive, tenant bool
		timeout       time.Duration
		want          string
	}{
		"new Dependency":     {after: edge, want: "node n2 has not"},
		"short timeout":      {after: edge, timeout: 3 * time.Second, want: "node n2 has not"},
		"tenant":             {after: edge, tenant: true, want: "a node has not"},
		"changed Dependency": {before: edge, after: dependency("d", "web", "db", "admin"), want: "node n2 has not"},
		"removed Dependency": {before: edge, want: "node n2 has not"},
		"changed Ingress":    {before: route("a.example"), after: route("b.example"), want: "node n2 has not"},
		"removed Ingress":    {before: route("a.example"), want: "node n2 has not"},
		"tenant's Ingress":   {before: route("a.example"), tenant: true, want: "it is not verified"},
		"unchanged":          {before: edge, after: edge},
		"live nodes":         {before: route("a.example"), after: edge, alive: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				if _, err := w.system.Get(t.Context(), api.Namespace.Key("", "kube-node-lease")); err != nil {
					w.as(w.system, `{"apiVersion":"v1","kind":"Namespace","metadata":{"name":"kube-node-lease"}}`)
				}
				w.create(strings.Replace(deployment("web", "web:1", ""), `"metadata":{`, `"metadata":{"namespace":"default",`, 1))
				applied := map[string]int{"n1": 1 << 30, "n2": 1}
				if c.alive {
					applied["n2"] = 1 << 30
				}
				for node, revision := range applied {
					w.as(w.system, `{"apiVersion":"v1","kind":"Node","metadata":{"name":"`+node+`"}}`)
					w.status(api.Node.Key("", node), `{"conditions":[{"type":"Ready","status":"True"}]}`)
					w.as(w.system, fmt.Sprintf(`{"apiVersion":"coordination.k8s.io/v1","kind":"Lease","metadata":{"name":%q,"namespace":"kube-node-lease","annotations":{%q:"%d"}}}`, node, api.AnnotationApplied, revision))
				}
				plan := func(doc string) *apply.Plan {
					if doc == "" {
						return w.plan(bundle(t, other))
					}
					return w.plan(bundle(t, other, doc))
				}
				key := api.DependencyKind.Key("default", "d")
				count := func(k object.Key, n int) {
					w.status(k, fmt.Sprintf(`{"phase":"Ready","nodes":{"total":2,"applied":%d}}`, n))
				}
				if _, err := applyWithoutWait(t.Context(), w.user, plan(c.before), apply.CommitOptions{}); err != nil {
					t.Fatal(err)
				}
				if c.before == edge {
					w.as(w.system, `{"apiVersion":"writ.dev/v1alpha1","kind":"Grant","metadata":{"name":"`+access.NameGrant(w.get(key))+`"},"spec":{"nodes":["n1","n2"]}}`)
				}
				client := w.user
				if c.tenant {
					client = nodeBlindClient{client}
				}
				p := plan(c.after)
				run := apply.NewRun(client, p, apply.CommitOptions{Timeout: c.timeout, Accept: acceptAll(p)})
				if err := run.Commit(t.Context()).Err; err != nil {
					t.Fatal(err)
				}
				if strings.Contains(c.after, "Dependency") {
					count(key, 1)
				}
				if c.alive {
					time.AfterFunc(100*time.Millisecond, func() { count(key, 2) })
				}
				start := time.Now()
				result := run.Finish(t.Context())
				if result.Err != nil {
					t.Fatal(result.Err)
				}
				got, limit := strings.Join(result.Warnings, "\n"), time.Second
				if result.Lag != nil {
					got, limit = result.Lag.Describe(), 6*time.Second
				}
				if took := time.Since(start); !strings.HasPrefix(got, c.want) || c.want == "" && got != "" || took > limit {
					t.Errorf("got %q after %s, want %q", got, took, c.want)
				}
			})
		})
	}
}
