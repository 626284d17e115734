package apply_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/controllers"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/registry"
	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/render"
)

// TestAccessEqualsGrants edits two releases at random. The connections that each plan
// lists must be the difference between the Grants before and after its apply.
func TestAccessEqualsGrants(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	seen := map[string]int{}
	for seed := range uint64(4) {
		synctest.Test(t, func(t *testing.T) {
			w, random := newRunningWorld(t), rand.New(rand.NewPCG(seed, 0))
			releases := map[string]map[string]string{"default": {}, "other": {}}
			for step := range 100 {
				namespace := pick(random, "default", "default", "other")
				docs := maps.Clone(releases[namespace])
				for range 1 + random.IntN(2) + 12/(1+len(docs)) {
					editAtRandom(random, namespace, docs)
				}
				before := w.readGrants()
				b := parseDocuments(t, slices.Sorted(maps.Values(docs))...)
				p, err := apply.Compute(t.Context(), w.user, b, apply.Options{Release: "app", Namespace: namespace})
				if err == nil {
					_, err = applyWithoutWait(t.Context(), w.user, p, apply.CommitOptions{Bundle: b, Accept: acceptAll(p)})
				}
				if err != nil {
					continue // such as a Dependency on a port that the Service lacks
				}
				releases[namespace] = docs
				after := w.readGrants()
				want := [][]string{subtract(after, before), subtract(before, after)}
				if diff := cmp.Diff(want, [][]string{w.listResolved(p.Opened, before), w.listResolved(p.Closed, before)}); diff != "" {
					t.Fatalf("seed %d, step %d: opened and closed (-Grants +plan):\n%s\n%v", seed, step, diff, actions(p))
				}
				for i, a := range slices.Concat(p.Opened, p.Closed) {
					if a.Backend != "" {
						seen[fmt.Sprint("opened:", i < len(p.Opened), " indirect:", a.Indirect, " foreign:", !strings.HasPrefix(a.Target, a.Namespace))]++
					}
				}
			}
		})
	}
	if t.Log(seen); len(seen) < 8 {
		t.Errorf("the edits are too simple: %v", seen)
	}
}

func pick[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

// editAtRandom adds, rewrites or removes one document.
func editAtRandom(random *rand.Rand, namespace string, docs map[string]string) {
	one := func(choices ...string) string { return pick(random, choices...) }
	workload, service := func() string { return one("a", "b", "c") }, func() string { return one("s", "t") }
	selector := func() string { return one("{app: x}", "{app: x}", "{app: z}", "{id: "+workload()+"}") }
	var version, name, spec string
	kind := one("Deployment", "Deployment", "Service", "Service", "Dependency", "Dependency", "Dependency", "Offer", "NetworkPolicy")
	switch kind {
	case "Deployment":
		version, name = "apps/v1", workload()
		spec = fmt.Sprintf(`{replicas: 2, strategy: {type: Recreate}, selector: {matchLabels: {id: %s}}, template: {metadata: {labels: {id: %[1]s, app: %s}},
			spec: {containers: [{name: c, image: i, ports: [{name: %s, containerPort: %s}]}]}}}`, name, one("x", "x", "z"), one("main", "main", "side"), one("80", "81"))
	case "Service":
		version, name = "v1", service()
		spec = fmt.Sprintf(`{selector: %s, ports: [{name: http, port: %s, targetPort: %s}%s]}`, selector(), one("80", "80", "8080"), one("80", "81", "main"),
			one("", ", {name: more, port: 90, targetPort: 81}", ", {name: more, port: 80, protocol: UDP}"))
		if random.IntN(10) == 0 {
			spec = "{type: ExternalName, externalName: " + one("u", "t") + "." + one("default", "other") + ".svc.cluster.local}"
		}
	case "Dependency":
		version, name = "writ.dev/v1alpha1", one("d", "e", "f")
		spec = fmt.Sprintf(`{consumer: {kind: Deployment, name: %s}, target: {service: {namespace: %s, name: %s, ports: [%s]}}}`,
			workload(), one(namespace, "default", "other"), service(), one("", "", "http", "80", "more"))
	case "Offer":
		version, name = "writ.dev/v1alpha1", service()
		spec = fmt.Sprintf(`{visibility: [%q], backend: {workload: {kind: Deployment, name: %s}}}`, one("public", "public", "//default:a", "//other:*"), workload())
	case "NetworkPolicy":
		version, name = "networking.k8s.io/v1", "p"
		spec = fmt.Sprintf(`{podSelector: {matchLabels: %s}, %s}`, selector(), one("ingress: []", "ingress: [{ports: [{port: main}]}]",
			"ingress: [{from: [{podSelector: {matchLabels: "+selector()+"}}]}]", "policyTypes: [Egress], egress: [{ports: [{port: 81}]}]"))
	}
	docs[kind+name] = fmt.Sprintf("{apiVersion: %s, kind: %s, metadata: {namespace: %s, name: %s}, spec: %s}", version, kind, namespace, name, spec)
	if random.IntN(7) == 0 || (kind == "Offer" || kind == "NetworkPolicy") && random.IntN(3) == 0 {
		delete(docs, kind+name)
	}
}

func parseDocuments(t testing.TB, docs ...string) *render.Bundle {
	t.Helper()
	return bundle(t, convertToJSON(t, docs)...)
}

func convertToJSON(t testing.TB, docs []string) []string {
	t.Helper()
	converted := make([]string, len(docs))
	for i, doc := range docs {
		text, err := yaml.YAMLToJSON([]byte(strings.ReplaceAll(doc, "\t", " ")))
		if err != nil {
			t.Fatalf("%v in %s", err, doc)
		}
		converted[i] = string(text)
	}
	return converted
}

// newRunningWorld has a node and the controllers that lead to Grants. It needs a synctest bubble.
func newRunningWorld(t *testing.T) *world {
	w := newWorld(t)
	w.create(`{"apiVersion":"v1","kind":"Namespace","metadata":{"name":"other"}}`)
	node, _ := object.Parse([]byte(`{"apiVersion":"v1","kind":"Node","metadata":{"name":"n"},"status":{"conditions":[{"type":"Ready","status":"True"}]}}`))
	if _, err := w.system.Create(t.Context(), node); err != nil {
		t.Fatal(err)
	}
	for _, start := range controllers.Select("dependency", "deployment", "replicaset", "slices", "gc", "scheduler") {
		c, err := start(controller.Env{Client: w.registry.As(registry.System)})
		if err != nil {
			t.Fatal(err)
		}
		go c.Run(t.Context()) // synctest waits for it
	}
	return w
}

func (w *world) list(k api.Kind) []object.Object {
	w.t.Helper()
	list, err := w.system.List(w.t.Context(), k, api.ListOptions{})
	if err != nil {
		w.t.Fatal(err)
	}
	return list.Items
}

// readGrants waits for the controllers, and returns the connections that the Grants of
// Dependencies allow. The keys with the value false are the workloads.
func (w *world) readGrants() map[string]bool {
	for busy := true; busy; {
		time.Sleep(5 * time.Second)
		synctest.Wait()
		busy = false
		for _, pod := range w.list(api.Pod) {
			if pod.Meta().DeletionTimestamp != "" { // as a node does
				_, _ = w.registry.As(registry.System).DeleteWith(w.t.Context(), pod.Key(), registry.DeleteOptions{GracePeriodSeconds: new(int64(0))})
				busy = true
			}
		}
	}
	lines, owners := map[string]bool{}, map[string]string{}
	for _, pod := range w.list(api.Pod) {
		owners[pod.Meta().UID] = pod.Namespace() + "/Deployment/" + pod.Meta().Labels["id"]
		lines[owners[pod.Meta().UID]] = false
	}
	for _, o := range w.list(api.GrantKind) {
		g, err := api.Decode[api.Grant](o)
		if err != nil {
			w.t.Fatal(err)
		}
		for _, p := range g.Spec.Ports {
			for _, end := range slices.Concat(p.Endpoints, p.NotReady) {
				for _, from := range g.Spec.From {
					// No policy keeps a pod from itself, so only its replicas count.
					if g.Spec.Dependency != "" && from.PodUID != end.PodUID && p.ClosedBy(from.PodUID, end.PodUID) == "" {
						lines[fmt.Sprintf("%s > %s:%d/%s", owners[from.PodUID], owners[end.PodUID], end.Port, strings.TrimSuffix(p.Protocol, "TCP"))] = true
					}
				}
			}
		}
	}
	return lines
}

// listResolved formats the connections of which both ends exist, before or now.
func (w *world) listResolved(list []apply.Access, before map[string]bool) (lines []string) {
	for _, a := range list {
		consumer := a.Namespace + "/" + a.Consumer
		_, existed := before[consumer]
		_, err := w.system.Get(w.t.Context(), api.Deployment.Key(a.Namespace, strings.TrimPrefix(a.Consumer, "Deployment/")))
		if namespace, _, _ := strings.Cut(a.Target, "/"); a.Backend != "" && (existed || err == nil) {
			lines = append(lines, fmt.Sprintf("%s > %s/%s:%d/%s", consumer, namespace, a.Backend, a.Port, a.Protocol))
		}
	}
	slices.Sort(lines)
	return lines
}

func subtract(a, b map[string]bool) (lines []string) {
	for line, allowed := range a {
		if allowed && !b[line] {
			lines = append(lines, line)
		}
	}
	slices.Sort(lines)
	return lines
}
