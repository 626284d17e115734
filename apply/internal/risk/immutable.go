package risk

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"regexp"
	"slices"

	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/writ-dev/writ/cluster/admission"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/structural"
)

// ImmutableFields finds the updates that a server would reject because a field
// is immutable. The zero value knows the built-in kinds.
type ImmutableFields struct {
	// CRDs supply the rules of custom resources. Later ones take precedence.
	CRDs   []object.Object
	parsed map[object.Key]*structural.Definition
}

// FindChanged returns the paths of the immutable fields that differ.
func (f *ImmutableFields) FindChanged(old, new object.Object) ([]string, error) {
	kind, ok := api.Lookup(new.Group(), new.Kind())
	if !ok {
		return f.evaluateRules(old, new)
	}
	was, is := old.Tree(), new.Tree()
	if api.PersistentVolumeClaim.Is(new) {
		assumeBound(was, is)
	}
	if api.StatefulSet.Is(new) {
		assumeGrown(was, is)
	}
	admission.DefaultTree(kind, was)
	admission.DefaultTree(kind, is)
	if api.Service.Is(new) && findSpec(was)["clusterIP"] == nil && findSpec(was)["type"] != "ExternalName" && findSpec(is)["clusterIP"] == "None" {
		return []string{".spec.clusterIP"}, nil // the live Service has an allocated address
	}
	if StopsBeingHeadless(old, new) {
		return []string{".spec.clusterIP"}, nil
	}
	old, err := object.FromTree(was)
	if err != nil {
		return nil, err
	}
	if new, err = object.FromTree(is); err != nil {
		return nil, err
	}
	var paths []string
	for _, p := range admission.ValidateTree(kind, new, is, old) {
		if p.Code == api.CodeImmutable {
			paths = append(paths, p.Path)
		}
	}
	return paths, nil
}

// StopsBeingHeadless reports whether the document of a headless Service leaves its address to the server.
func StopsBeingHeadless(live, doc object.Object) bool {
	if !api.Service.Is(live) || findSpec(live.Tree())["clusterIP"] != "None" {
		return false
	}

	spec := findSpec(doc.Tree())
	address, _ := spec["clusterIP"].(string)
	return address == "" && spec["clusterIPs"] == nil && spec["type"] != "ExternalName"
}

func findSpec(tree map[string]any) map[string]any {
	spec, _ := tree["spec"].(map[string]any)
	return spec
}

// assumeBound marks a claim as bound, which lets it grow in place.
func assumeBound(versions ...map[string]any) {
	for _, tree := range versions {
		tree["status"] = map[string]any{"phase": "Bound"}
	}
}

// assumeGrown raises the sizes of a StatefulSet's claim templates, as an apply does in place.
func assumeGrown(was, is map[string]any) {
	before, _ := findSpec(was)["volumeClaimTemplates"].([]any)
	after, _ := findSpec(is)["volumeClaimTemplates"].([]any)

	for i := range min(len(before), len(after)) {
		old := findRequests(before[i])
		next := findRequests(after[i])
		oldSize, oldErr := resource.ParseQuantity(fmt.Sprint(old["storage"]))
		nextSize, nextErr := resource.ParseQuantity(fmt.Sprint(next["storage"]))
		if oldErr == nil && nextErr == nil && nextSize.Cmp(oldSize) > 0 {
			old["storage"] = next["storage"]
		}
	}
}

func findRequests(claim any) map[string]any {
	tree, _ := claim.(map[string]any)
	resources, _ := findSpec(tree)["resources"].(map[string]any)
	requests, _ := resources["requests"].(map[string]any)
	return requests
}

func (f *ImmutableFields) evaluateRules(old, new object.Object) ([]string, error) {
	if f.parsed == nil {
		f.parsed = map[object.Key]*structural.Definition{}
		for _, crd := range f.CRDs {
			if !equalsOld.Match(crd.JSON()) {
				continue
			}
			tree := crd.Tree()
			dropOtherRules(tree)
			if d, _ := structural.ParseDefinition(tree); d != nil { // rendering reports invalid CRDs
				f.parsed[object.Key{Group: d.Group, Kind: d.Kind}] = d
			}
		}
	}
	d := f.parsed[object.Key{Group: new.Group(), Kind: new.Kind()}]
	if d == nil {
		return nil, nil
	}
	v, ok := d.Version(path.Base(new.APIVersion()))
	if !ok || v.Schema == nil {
		return nil, nil
	}
	// The evaluator's cost limit bounds the time.
	problems, err := v.Schema.EvaluateChange(context.Background(), v.Schema.WithDefaults(new.Tree()), v.Schema.WithDefaults(old.Tree()), nil)
	var paths []string
	for _, p := range problems {
		paths = append(paths, cmp.Or(p.Path, "the object"))
	}
	return paths, err
}

// equalsOld matches rules such as "self == oldSelf" and "oldSelf.x == self.x".
var equalsOld = regexp.MustCompile(`\bself[\w.]*\s*==\s*oldSelf\b|\boldSelf[\w.]*\s*==\s*self\b`)

// dropOtherRules removes the validation rules that do not make a field immutable.
func dropOtherRules(v any) {
	switch x := v.(type) {
	case []any:
		for _, e := range x {
			dropOtherRules(e)
		}
	case map[string]any:
		const field = "x-kubernetes-validations"
		if rules, ok := x[field].([]any); ok {
			x[field] = slices.DeleteFunc(rules, func(r any) bool {
				rule, _ := r.(map[string]any)
				text, _ := rule["rule"].(string)
				return !equalsOld.MatchString(text)
			})
		}
		for _, e := range x {
			dropOtherRules(e)
		}
	}
}
