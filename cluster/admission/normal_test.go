package admission

import (
	"encoding/json"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	kjson "sigs.k8s.io/json"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/testenv"
)

// checkNormal compares Normal with going through the Go type.
func checkNormal(t *testing.T, k api.Kind, o object.Object) (quick bool) {
	t.Helper()
	got := o.Tree()
	if !Normal(k, got) {
		return false
	}
	if problems := Strict(k, o); len(problems) > 0 {
		t.Errorf("Normal accepts %s, and Strict says %v", o.JSON(), problems)
	}
	typed := k.New()
	if err := kjson.UnmarshalCaseSensitivePreserveInts(o.JSON(), typed); err != nil {
		t.Fatalf("Normal accepts %s: %v", o.JSON(), err)
	}
	b, err := object.Marshal(typed)
	if err != nil {
		t.Fatal(err)
	}
	want, err := object.Unmarshal(b)
	if err != nil {
		t.Fatal(err)
	}
	object.DropNulls(want)
	if d := cmp.Diff(want, any(got)); d != "" {
		t.Errorf("%s (-typed +Normal):\n%s", o.JSON(), d)
	}
	return true
}

func TestNormal(t *testing.T) {
	for _, s := range samples(t) {
		d, err := Default(s.kind, s.object)
		if err != nil {
			t.Fatal(err)
		}
		for _, o := range []object.Object{s.object, d} {
			if !checkNormal(t, s.kind, o) && s.kind.Group != api.Group {
				t.Errorf("%s takes the long way", o.JSON())
			}
		}
	}
	for _, k := range api.Kinds {
		o, err := api.Encode(k, k.New())
		if err != nil {
			t.Fatal(err)
		}
		if !checkNormal(t, k, o) {
			t.Errorf("an empty %s takes the long way", k.Kind)
		}
	}
}

// TestNormalOfAnything puts unusual values into the samples, one or two at a time.
func TestNormalOfAnything(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	palette := []any{nil, "", "x", "0", "1", "1000m", "TCP", "1m", "5m0s", "YQ==", "YQ=\n=", "2026-01-31T12:00:00Z", "2026-01-31T12:00:00+01:00", "0001-01-01T00:00:00Z", "2026-01-31T12:00:00.000001Z",
		true, false, json.Number("0"), json.Number("-0"), json.Number("1.0"), json.Number("1e3"), json.Number("70000"), json.Number("-1"), json.Number("99999999999999999999"),
		map[string]any{}, map[string]any{"a": nil}, map[string]any{"name": "x"}, []any{}, []any{nil}, []any{"x"}, []any{map[string]any{}}}
	r := rand.New(rand.NewPCG(1, 2))
	quick := 0
	for _, s := range samples(t) {
		for range 100 {
			tree := s.object.Tree()
			for range 1 + r.IntN(2) {
				spoil(r, tree, palette)
			}
			tree["apiVersion"], tree["kind"] = s.object.APIVersion(), s.object.Kind()
			if o, err := object.FromTree(tree); err == nil && checkNormal(t, s.kind, o) {
				quick++
			}
		}
	}
	if quick < 200 {
		t.Errorf("only %d documents were looked at", quick)
	}
}

// spoil replaces one value somewhere in v.
func spoil(r *rand.Rand, v any, palette []any) {
	value := palette[r.IntN(len(palette))]
	switch x := v.(type) {
	case map[string]any:
		keys := append(slices.Sorted(maps.Keys(x)), "status", "type", "namespace", "immutable", "creationTimestamp", "odd")
		key := keys[r.IntN(len(keys))]
		if child := x[key]; r.IntN(5) > 0 && isComposite(child) {
			spoil(r, child, palette)
		} else {
			x[key] = value
		}
	case []any:
		if len(x) == 0 {
			return
		}
		if i := r.IntN(len(x)); r.IntN(5) > 0 && isComposite(x[i]) {
			spoil(r, x[i], palette)
		} else {
			x[i] = value
		}
	}
}

func isComposite(v any) bool {
	_, isObject := v.(map[string]any)
	_, isList := v.([]any)
	return isObject || isList
}
