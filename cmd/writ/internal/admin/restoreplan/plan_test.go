package restoreplan_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/cluster/registry"
	"github.com/writ-dev/writ/cluster/store"
	"github.com/writ-dev/writ/cmd/writ/internal/admin/restoreplan"
)

const (
	namespace = `{apiVersion: v1, kind: Namespace, metadata: {name: shop, uid: original}}`
	job       = `{apiVersion: batch/v1, kind: Job, metadata: {namespace: shop, name: import}, spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: v1}]}}}}`
	source    = `{apiVersion: writ.dev/v1alpha1, kind: Source, metadata: {namespace: shop, name: git}, spec: {repo: "https://git.invalid/shop"}}`
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// formatObject returns a core object in the namespace shop. metadata follows its name.
func formatObject(kind, metadata, body string) string {
	return fmt.Sprintf("{apiVersion: v1, kind: %s, metadata: {namespace: shop, name: %s}, %s}", kind, metadata, body)
}

func formatSettings(color string) string {
	return formatObject("ConfigMap", "settings", "data: {color: "+color+"}")
}

func parseObjects(t *testing.T, texts ...string) (objects []object.Object) {
	t.Helper()
	for _, text := range texts {
		data, err := yaml.YAMLToJSON([]byte(text))
		check(t, err)

		o, err := object.Parse(data)
		check(t, err)
		objects = append(objects, o)
	}
	return objects
}

// newCluster returns a cluster with the namespace shop and some objects.
func newCluster(t *testing.T, live ...string) api.Client {
	t.Helper()
	s := store.New(store.Options{})
	r, err := registry.New(registry.Options{Store: s, Proposer: store.Local(s)})
	check(t, err)
	c := r.As(registry.System)
	check(t, c.Bootstrap(t.Context()))

	for _, o := range parseObjects(t, append([]string{`{apiVersion: v1, kind: Namespace, metadata: {name: shop}}`}, live...)...) {
		_, err := c.Create(t.Context(), o)
		check(t, err)
	}
	return c
}

// planRestore plans the restore of all saved objects, which are selected by name if isNamed is set.
func planRestore(t *testing.T, c api.Client, isNamed bool, saved ...string) (*restoreplan.Plan, error) {
	t.Helper()
	var items []restoreplan.Item
	for _, o := range parseObjects(t, saved...) {
		kind, _ := api.Lookup(o.Group(), o.Kind())
		items = append(items, restoreplan.Item{Kind: kind, Saved: o, IsNamed: isNamed})
	}

	planClaim := func(claim object.Key) ([]api.Operation, string, error) {
		return nil, "", fmt.Errorf("the data of %s would be restored", claim)
	}
	return restoreplan.Compute(t.Context(), c, items, planClaim)
}

func readObject(t *testing.T, c api.Client, key object.Key) reference.Node {
	t.Helper()
	o, err := c.Get(t.Context(), key)
	check(t, err)
	return reference.Node{Value: o.Tree()}
}

func TestSelect(t *testing.T) {
	saved := parseObjects(t,
		namespace,
		formatObject("Secret", "pay", ""),
		`{apiVersion: v1, kind: Secret, metadata: {namespace: blog, name: pay}}`,
		`{apiVersion: apps/v1, kind: StatefulSet, metadata: {namespace: shop, name: db}, spec: {volumeClaimTemplates: [{metadata: {name: data}}]}}`,
		formatObject("Pod", "web", "spec: {volumes: [{name: v, persistentVolumeClaim: {claimName: data-db-replica-0}}]}"),
		formatObject("PersistentVolumeClaim", "data-db-0", ""),
		formatObject("PersistentVolumeClaim", "data-db-replica-0", ""),
		`{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {namespace: blog, name: data-db-1}}`,
	)

	for _, c := range []struct{ name, namespace, objects, want, wantError string }{
		{name: "a namespace", namespace: "shop", want: "/shop shop/pay shop/db shop/web shop/data-db-0 shop/data-db-replica-0"},
		{name: "one object", namespace: "blog", objects: "secret/pay", want: "blog/pay"},
		{name: "a repeated name", namespace: "shop", objects: "secret/pay secrets/pay", want: "shop/pay"},
		{name: "a StatefulSet brings only its own claims", objects: "statefulset/db", want: "shop/db shop/data-db-0"},
		{name: "a pod brings the claim that it mounts", objects: "pod/web", want: "shop/web shop/data-db-replica-0"},
		{name: "an unknown namespace", namespace: "shpo", wantError: `no namespace "shpo"`},
		{name: "an unknown object", namespace: "shop", objects: "secret/pay configmap/pay", wantError: "no configmap/pay"},
		{name: "an ambiguous name", objects: "secret/pay", wantError: "add --namespace"},
		{name: "no kind", objects: "pay", wantError: "is not KIND/NAME"},
	} {
		t.Run(c.name, func(t *testing.T) {
			items, err := restoreplan.Select(saved, c.namespace, strings.Fields(c.objects))
			if (err != nil) != (c.wantError != "") || !strings.Contains(fmt.Sprint(err), c.wantError) {
				t.Fatalf("got the error %v, want %q", err, c.wantError)
			}

			var got []string
			for _, item := range items {
				got = append(got, item.Saved.Namespace()+"/"+item.Saved.Name())
			}
			if !slices.Equal(got, strings.Fields(c.want)) {
				t.Errorf("got %q, want %s", got, c.want)
			}
		})
	}
}

func TestComputeChoosesAction(t *testing.T) {
	formatClaim := func(size string) string {
		return formatObject("PersistentVolumeClaim", "data", "spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: "+size+"}}}")
	}
	deleted := formatObject("ConfigMap", `old, deletionTimestamp: "2030-01-01T00:00:00Z"`, "")
	owned := formatObject("Pod", `web, ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: web, uid: "1", controller: true}]`, "")

	for _, c := range []struct {
		name, saved                         string
		live                                []string
		create, change, unchanged, excluded int
	}{
		{name: "what is gone is created", saved: formatSettings("red"), create: 1},
		{name: "what has changed is reverted", saved: formatSettings("red"), live: []string{formatSettings("blue")}, change: 1},
		{name: "what is equal is not written", saved: formatSettings("red"), live: []string{formatSettings("red")}, unchanged: 1},
		{name: "a claim that exists is kept", saved: formatClaim("1Gi"), live: []string{formatClaim("2Gi")}, unchanged: 1},
		{name: "a Job is left out", saved: job, excluded: 1},
		{name: "what was being deleted is left out", saved: deleted, excluded: 1},
		{name: "a controller creates its own pods", saved: owned},
	} {
		t.Run(c.name, func(t *testing.T) {
			plan, err := planRestore(t, newCluster(t, c.live...), false, c.saved)
			check(t, err)

			want := fmt.Sprintf("%d to create, %d to change, %d unchanged, %d left out", c.create, c.change, c.unchanged, c.excluded)
			if got := plan.Summarize(); got != want || plan.IsEmpty() != (c.create+c.change == 0) {
				t.Errorf("got %q and empty: %t, want %q", got, plan.IsEmpty(), want)
			}
		})
	}

	for name, saved := range map[string]string{"a deleted object": deleted, "a controller's pod": owned} {
		t.Run(name+" fails by name", func(t *testing.T) {
			if plan, err := planRestore(t, newCluster(t), true, saved); err == nil {
				t.Errorf("got %q, want an error", plan.Summarize())
			}
		})
	}
}

func TestRestoreStartsNoWork(t *testing.T) {
	for _, c := range []struct{ name, saved, want string }{
		{"a named Job is held", job, `"writ.dev/held":"restore"`},
		{"a Source is suspended", source, `"suspend":true`},
	} {
		t.Run(c.name, func(t *testing.T) {
			cluster := newCluster(t)
			plan, err := planRestore(t, cluster, true, c.saved)
			check(t, err)
			check(t, plan.Commit(t.Context(), cluster))

			got, err := cluster.Get(t.Context(), parseObjects(t, c.saved)[0].Key())
			check(t, err)
			if !strings.Contains(string(got.JSON()), c.want) {
				t.Errorf("got %s, want it with %s", got.JSON(), c.want)
			}
		})
	}
}

func TestSecretIsRevertedWithoutShowingValues(t *testing.T) {
	const saved, current = "c2F2ZWQ=", "Y3VycmVudA=="
	cluster := newCluster(t, formatObject("Secret", "pay", "data: {token: "+current+"}"))
	plan, err := planRestore(t, cluster, false, formatObject("Secret", "pay", "data: {token: "+saved+"}"))
	check(t, err)

	text, err := json.Marshal(plan)
	check(t, err)
	if strings.Contains(string(text), saved) || strings.Contains(string(text), current) {
		t.Errorf("the plan shows a value: %s", text)
	}

	check(t, plan.Commit(t.Context(), cluster))
	if got := readObject(t, cluster, api.Secret.Key("shop", "pay")).Text("data.token"); got != saved {
		t.Errorf("got the token %q, want %q", got, saved)
	}
}

func TestStalePlanWritesNothing(t *testing.T) {
	cluster := newCluster(t, formatSettings("blue"))
	plan, err := planRestore(t, cluster, false, formatObject("Secret", "pay", ""), formatSettings("red"))
	check(t, err)

	_, err = cluster.Update(t.Context(), parseObjects(t, formatSettings("green"))[0])
	check(t, err)

	if err := plan.Commit(t.Context(), cluster); err == nil || !strings.Contains(err.Error(), "nothing was restored") {
		t.Errorf("got the error %v, want a refusal", err)
	}
	if got := readObject(t, cluster, api.ConfigMap.Key("shop", "settings")).Text("data.color"); got != "green" {
		t.Errorf("got the color %q, want the later edit", got)
	}
	if _, err := cluster.Get(t.Context(), api.Secret.Key("shop", "pay")); err == nil {
		t.Error("a part of the plan was written")
	}
}
