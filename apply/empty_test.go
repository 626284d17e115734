package apply_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/admission"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/registry"
	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// everyKind are documents of every kind that people write, and of one that they
// define.
func everyKind(t testing.TB) []map[string]any {
	t.Helper()
	text, err := os.ReadFile("../cluster/admission/testdata/guestbook.yaml")
	if err != nil {
		t.Fatal(err)
	}
	text = append(text, "\n---\n"+gadgets...)
	var out []map[string]any
	for doc := range bytes.SplitSeq(text, []byte("\n---\n")) {
		j, err := yaml.YAMLToJSONStrict(doc)
		if err != nil {
			t.Fatal(err)
		}
		v, err := object.Unmarshal(j)
		if err != nil {
			t.Fatal(err)
		}
		tree := v.(map[string]any)
		o, err := object.FromTree(tree)
		if err != nil {
			t.Fatal(err)
		}
		if kind := o.Kind(); o.Name() == "" || kind == api.ReleaseKind.Kind || kind == api.RevisionKind.Kind {
			continue // for kubectl create, and the applier's own
		}
		out = append(out, tree)
	}
	return out
}

const gadgets = `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: gadgets.example.org}
spec:
  group: example.org
  scope: Namespaced
  names: {kind: Gadget, plural: gadgets}
  versions:
  - name: v1
    served: true
    storage: true
    schema:
      openAPIV3Schema:
        type: object
        properties:
          spec:
            type: object
            properties:
              size: {x-kubernetes-int-or-string: true}
              limits: {type: object, additionalProperties: {type: string}}
              since: {type: string, format: date-time}
              note: {type: string, nullable: true, default: none}
              ratio: {type: number}
              tags: {type: array, x-kubernetes-list-type: set, items: {type: string}}
              ports:
                type: array
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys: [name]
                items: {type: object, required: [name], properties: {name: {type: string}, port: {type: integer, default: 80}}}
              free: {type: object, x-kubernetes-preserve-unknown-fields: true}
---
apiVersion: example.org/v1
kind: Gadget
metadata: {name: one, labels: {a: b}, finalizers: [example.org/a]}
spec:
  size: 1000m
  limits: {cpu: 1000m}
  since: "2026-01-02T03:04:05.000Z"
  ratio: 1.50
  tags: [b, a]
  ports: [{name: http, port: 80}, {name: dns}]
  free: {a: null, b: [], c: {d: 1.0}}`

// FuzzPlanAfterApply: whatever was applied, the next plan of the same documents is
// empty. The documents of every kind are changed at random, applied over what
// was there before, and planned again.
func FuzzPlanAfterApply(f *testing.F) {
	for seed := range testenv.ChooseRounds(1, 4) {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, seed uint64) {
		r := rand.New(rand.NewPCG(seed, 0))
		w := newWorld(t)
		w.user = w.registry.As(registry.User{Name: "alice", Groups: []string{"system:masters"}, Manager: api.ManagerApply})
		docs := everyKind(t)
		changed := 0
		for round := range 10 {
			next := slices.Clone(docs)
			for i, d := range docs {
				if round > 0 && r.IntN(3) == 0 {
					next[i] = vary(r, d, 0).(map[string]any)
				}
				// A policy that fails closed on a changed parameter would deny the next plan.
				if text := fmt.Sprint(next[i]); strings.Contains(text, "kind:ValidatingAdmissionPolicy ") && !strings.Contains(text, "failurePolicy:Ignore") {
					next[i] = d
				}
				// As in Kubernetes, the update that changes a Service's type drops a leftover
				// nodePort, which is invalid from then on. writ check rejects such a document.
				if o, err := object.FromTree(next[i]); err == nil && api.Service.Is(o) && len(admission.ValidateForKubernetes(api.Service, o).Problems) > 0 {
					next[i] = d
				}
			}
			b, first := w.acceptable(docs, next)
			if _, err := applyWithoutWait(t.Context(), w.user, first, apply.CommitOptions{Bundle: b, Accept: acceptAll(first)}); err != nil {
				t.Fatalf("apply: %v", err)
			}
			docs, changed = next, changed+first.Count(apply.Update)+first.Count(apply.Replace)
			second, err := apply.Compute(t.Context(), w.user, b, forced)
			if err != nil {
				t.Fatalf("plan again: %v", err)
			}
			if !second.Empty() || second.Record != nil {
				var was, is bytes.Buffer
				_ = first.Print(&was, false)
				_ = second.Print(&is, false)
				t.Fatalf("round %d: right after\n%s\nthe next plan is\n%s", round, &was, &is)
			}
		}
		if changed == 0 {
			t.Error("nothing was ever changed")
		}
	})
}

var forced = apply.Options{Release: "app", ForceFields: []string{"all"}}

// acceptable plans documents. Those that are refused become what they were in
// good.
func (w *world) acceptable(good, next []map[string]any) (*render.Bundle, *apply.Plan) {
	w.t.Helper()
	var err error
	for attempt := range 20 {
		if attempt > 10 {
			copy(next, good) // one may be refused for what another has become
		}
		var text []string
		for _, d := range next {
			j, err := object.Marshal(d)
			if err != nil {
				w.t.Fatal(err)
			}
			text = append(text, string(j))
		}
		b := bundle(w.t, text...)
		var p *apply.Plan
		if p, err = apply.Compute(w.t.Context(), w.user, b, forced); err == nil {
			return b, p
		}
		for _, d := range diag.From(err) {
			for i := range next {
				o, err := object.FromTree(next[i])
				if err != nil || o.Key().String() == d.Object || o.Namespace() == "" && strings.HasSuffix(d.Object, "/"+o.Name()) {
					next[i] = good[i]
				}
			}
		}
	}
	w.t.Fatalf("plan: %v", err)
	return nil, nil
}

// vary changes a tree a little: what is written otherwise may mean the same or
// not, and both must hold.
func vary(r *rand.Rand, v any, depth int) any {
	switch x := v.(type) {
	case map[string]any:
		out := maps.Clone(x)
		for _, name := range slices.Sorted(maps.Keys(x)) {
			if depth == 0 && name != "spec" && name != "data" && name != "metadata" || depth == 1 && (name == "name" || name == "namespace") {
				continue
			}
			switch n := r.IntN(24); {
			case n == 0 && name != "metadata":
				out[name] = nil
			case n == 1 && name != "metadata":
				delete(out, name)
			default:
				out[name] = vary(r, x[name], depth+1)
			}
		}
		return out
	case []any:
		out := slices.Clone(x)
		for i := range out {
			out[i] = vary(r, out[i], depth+1)
		}
		switch r.IntN(12) {
		case 0:
			return []any{}
		case 1:
			r.Shuffle(len(out), func(i, j int) { out[i], out[j] = out[j], out[i] })
		case 2:
			return out[:len(out)/2]
		}
		return out
	case string:
		if same, ok := respelled[x]; ok && r.IntN(2) == 0 {
			return same
		}
	case json.Number:
		if r.IntN(10) == 0 && x != "0" {
			return json.Number(x.String() + "0")
		}
	case bool:
		if r.IntN(10) == 0 {
			return !x
		}
	}
	return v
}

// respelled are quantities written otherwise.
var respelled = map[string]any{
	"100m": "0.1", "0.1": "100m", "250m": "0.25", "500m": "0.5", "1000m": json.Number("1"), "1": "1000m", "64Mi": "65536Ki", "128Mi": "134217728", "1Gi": "1024Mi", "1024Mi": "1Gi",
}

func TestEventsGroupConverges(t *testing.T) {
	w := newWorld(t)
	b := bundle(t, `{"apiVersion":"events.k8s.io/v1","kind":"Event","metadata":{"name":"a"},"eventTime":"2026-01-01T00:00:00.000000Z","note":"deployed"}`)
	w.apply(b)
	if got := w.get(api.EventKind.Key("default", "a")).Tree()["message"]; got != "deployed" {
		t.Errorf("message is %v", got)
	}
	if !w.plan(b).Empty() {
		t.Error("the next plan is not empty")
	}
}
