package dependency

import (
	"fmt"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

const writDocument = `{apiVersion: writ.dev/v1alpha1, kind: %s, metadata: {%s}, spec: {%s}}`

// newClassCluster has a class "db" and a Deployment d/web.
func newClassCluster(t *testing.T) *cluster {
	c := newCluster(t)
	c.deployment("d", "web")
	c.make(fmt.Sprintf(writDocument, "ServiceClass", "name: db", "blueprint: db, params: {type: object, properties: {port: {type: integer, default: 1, maximum: 70000}}}"))
	c.make(fmt.Sprintf(writDocument, "Blueprint", "name: db", `objects: [{apiVersion: v1, kind: Service, metadata: {name: {$name: ""}}, spec: {ports: [{port: {$param: port}}]}}, `+
		fmt.Sprintf(writDocument, "Offer", `name: {$name: ""}`, "backend: {workload: {kind: Pod, name: p}}")+"]"))
	c.run()
	return c
}

func formatClassDependency(name, target string) string {
	return fmt.Sprintf(writDocument, "Dependency", "namespace: d, name: "+name, "consumer: {kind: Deployment, name: web}, target: {class: db, "+target+"}")
}

// awaitInstance waits for a Binding to an Offer, or for the reason why there is none.
func (c *cluster) awaitInstance(dependency, want string) {
	c.t.Helper()
	c.until(dependency+": "+want, func() bool {
		if b, err := c.Get(c.t.Context(), api.BindingKind.Key("d", dependency)); err == nil {
			return decode[api.Binding](c.t, b).Spec.Offer.Name == want
		}
		conditions := decode[api.Dependency](c.t, c.get(api.DependencyKind.Key("d", dependency))).Status.Conditions
		return len(conditions) > 0 && conditions[0].Reason == want
	})
}

func TestExactAndAnyInstances(t *testing.T) {
	c := newClassCluster(t)
	offer := func(namespace, name, region, visibility string) object.Key {
		return c.make(fmt.Sprintf(writDocument, "Offer", fmt.Sprintf("namespace: %s, name: %s, labels: {region: %s}", namespace, name, region),
			"class: db, backend: {workload: {kind: Pod, name: p}}, visibility: ["+visibility+"]")).Key()
	}
	offer("x", "hidden", "eu", "")
	offer("x", "far", "us", "public")
	c.make(formatClassDependency("first", "instance: any, where: {region: eu}"))
	c.awaitInstance("first", "NoInstance")
	offer("x", "one", "eu", "public")
	c.awaitInstance("first", "one")
	two := offer("d", "two", "eu", "")
	c.make(formatClassDependency("second", "instance: any, where: {region: eu}"))
	c.make(formatClassDependency("exact", "offer: {name: two}"))
	c.awaitInstance("second", "two")
	c.awaitInstance("exact", "two")
	c.awaitInstance("first", "one")

	if err := c.Delete(t.Context(), two, ""); err != nil {
		t.Fatal(err)
	}
	c.awaitInstance("second", "one")
	c.awaitInstance("exact", "TargetGone")
	offer("d", "two", "eu", "")
	c.awaitInstance("exact", "InstanceReplaced")
}

func TestSharedAndRefusedInstances(t *testing.T) {
	c := newClassCluster(t)
	c.service("d", "db-taken")
	c.make(formatClassDependency("a", "instance: shared"))
	c.make(formatClassDependency("b", "instance: shared, params: {port: 1}"))
	c.awaitInstance("a", "db-shared")
	c.awaitInstance("b", "db-shared")
	for target, want := range map[string]string{
		"instance: shared, params: {port: 2}": `wants a shared db {"port":2} with deletionPolicy retain, but Dependency a of d/Deployment/web wants a shared db {"port":1}`,
		"params: {prot: 2}":                   "params.prot",
		"params: {port: 70001}":               "params.port",
		"params: {port: 70000}":               "provision d/c:",
		"instance: shared, key: taken":        "is not part of this instance",
		"instance: exact":                     "requires target.offer",
		"key: k":                              "requires instance: shared",
	} {
		text, _ := yaml.YAMLToJSON([]byte(formatClassDependency("c", target)))
		o, err := object.Parse(text)
		if err == nil {
			_, err = c.Create(t.Context(), o)
		}
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", target, err, want)
		}
	}
	if offers, err := c.List(t.Context(), api.OfferKind, api.ListOptions{}); err != nil || len(offers.Items) != 1 {
		t.Errorf("refused Dependencies left Offers: %v, %v", offers, err)
	}
}
