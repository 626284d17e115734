package admission

import (
	"slices"
	"strings"
	"testing"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

func TestEveryKindHasStrategy(t *testing.T) {
	metadataOnly := []string{api.ServiceAccount.Kind, api.GrantKind.Kind, api.BindingKind.Kind}
	for _, k := range api.Kinds {
		s := findStrategy(k)
		isWorkload := slices.ContainsFunc(api.Workloads, func(w api.Kind) bool { return w.GVK() == k.GVK() })
		switch {
		case s == &genericStrategy:
			t.Errorf("%s has no strategy", k.Kind)
		case s.supported == "":
			t.Errorf("%s does not list its supported fields", k.Kind)
		case s.validate == nil && !slices.Contains(metadataOnly, k.Kind):
			t.Errorf("%s has no validation", k.Kind)
		case isWorkload && (s.podSpec == "" || s.reserved == nil || s.defaults == nil):
			t.Errorf("workload %s lacks podSpec, reserved or defaults", k.Kind)
		case k.Group != api.Group && loadCatalog().refs[[2]string{k.APIVersion(), k.Kind}] == "":
			t.Errorf("%s has no schema", k.Kind)
		}
	}
}

func TestOnlyNewProblemsRejectUpdate(t *testing.T) {
	many := strings.Repeat("{operator: Equal},", 2*maxProblems)
	for _, tt := range []struct {
		name, old, new string
		want           []string
	}{
		{"label added", `metadata: {finalizers: [mine]}`, `metadata: {finalizers: [mine], labels: {a: b}}`, nil},
		{"finalizer removed", `metadata: {finalizers: [a.io/b, mine]}`, `metadata: {finalizers: [mine]}`, nil},
		{"another invalid value", `metadata: {finalizers: [mine]}`, `metadata: {finalizers: [other]}`, []string{invalid + " .metadata.finalizers[0]"}},
		{"forbidden is not immutable", `metadata: {finalizers: [mine]}`, `spec: {strategy: {type: Recreate, rollingUpdate: {}}}`, []string{invalid + " .spec.strategy.rollingUpdate"}},
		{"beyond the limit", `spec: {template: {spec: {tolerations: [` + many + `]}}}`,
			`spec: {template: {spec: {shareProcessNamespace: true, tolerations: [` + many + `]}}}`, []string{unsupported + " .spec.template.spec.shareProcessNamespace"}},
	} {
		old, new := built(t, aDeployment, tt.old), built(t, aDeployment, tt.new)
		if len(Validate(old.kind, old.object, object.Object{})) == 0 {
			t.Errorf("%s: the stored object is valid", tt.name)
		}
		if got := codes(Validate(old.kind, new.object, old.object)); !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %v, want %v", tt.name, got, tt.want)
		}
	}
}
