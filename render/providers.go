package render

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// Bind returns the bundle as an environment has it. Dependencies on a class lead to the
// environment's providers, and each workload with variables from Dependencies has a
// digest of those in its pod template. It returns b if there is nothing to change.
func (b *Bundle) Bind(providers []Provider) (*Bundle, error) {
	documents := slices.Clone(b.Documents)
	served := map[string][]string{} // instances by provider
	declarations := map[object.Key][]*api.Dependency{}
	var errs diag.List

	for i, doc := range documents {
		d := decodeDependency(doc.Object)
		if d == nil {
			continue
		}

		if p := findProvider(providers, d); p != nil {
			served[p.Name] = append(served[p.Name], NameInstance(d))
			if err := p.serve(&documents[i], d.Spec.Target.Class); err != nil {
				return nil, err
			}
			d = decodeDependency(documents[i].Object)
		}

		if d != nil && (len(d.Spec.Env) > 0 || d.Spec.Binding != nil) {
			consumer := object.Key{Kind: d.Spec.Consumer.Kind, Namespace: d.Namespace, Name: d.Spec.Consumer.Name}
			declarations[consumer] = append(declarations[consumer], d)
		}
	}
	if len(declarations)+len(served) == 0 {
		return b, nil
	}

	for _, p := range providers {
		if instances := slices.Compact(slices.Sorted(slices.Values(served[p.Name]))); len(instances) > 1 {
			errs = append(errs, diag.Diagnostic{
				Code: api.CodeBinding, Pos: p.Pos, Message: fmt.Sprintf("the provider %s would merge separate instances: %s", p.Name, strings.Join(instances, ", ")),
				Hint: "give each its own provider under that name, or ask for a shared instance",
			})
		}
	}

	for i, doc := range documents {
		k := doc.Object.Key()
		k.Group = ""
		if err := stampConsumer(&documents[i], declarations[k]); err != nil {
			return nil, err
		}
	}

	bound := *b
	bound.Documents = documents
	bound.Digest = digest(documents)
	return &bound, errs.Err()
}

// decodeDependency returns nil for any other document, and for one that the checks reject.
func decodeDependency(o object.Object) *api.Dependency {
	if !api.DependencyKind.Is(o) {
		return nil
	}
	d, _ := api.Decode[api.Dependency](o)
	return d
}

// NameInstance returns the "namespace/name" under which a provider can stand in for the
// instance that a Dependency on a class asks for.
func NameInstance(d *api.Dependency) string {
	if d.Spec.Target.Instance == api.InstanceShared {
		return d.Namespace + "/" + d.TargetService().Name
	}
	return d.Namespace + "/" + d.Name
}

// listProviderNames returns the names that select a Dependency, the most specific first.
func listProviderNames(d *api.Dependency) []string {
	class := d.Spec.Target.Class
	if class == "" {
		return nil
	}

	instance := NameInstance(d)
	return []string{instance, strings.TrimPrefix(instance, d.Namespace+"/"), d.Namespace + "/" + class, class}
}

func findProvider(providers []Provider, d *api.Dependency) *Provider {
	for _, name := range listProviderNames(d) {
		if i := slices.IndexFunc(providers, func(p Provider) bool { return p.Name == name }); i >= 0 {
			return &providers[i]
		}
	}
	return nil
}

// CheckProviders reports the providers that serve no Dependency of an environment's
// bundles. After a typo, the apply would provision an empty instance instead.
func CheckProviders(providers []Provider, bundles []*Bundle) error {
	if len(providers) == 0 {
		return nil
	}

	used, choices := map[string]bool{}, map[string]bool{}
	for _, b := range bundles {
		for _, doc := range b.Documents {
			d := decodeDependency(doc.Object)
			if d == nil || d.Spec.Target.Class == "" {
				continue
			}

			if p := findProvider(providers, d); p != nil {
				used[p.Name] = true
			}
			choices[d.Spec.Target.Class] = true
			choices[listProviderNames(d)[1]] = true
		}
	}

	var errs diag.List
	for _, p := range providers {
		if used[p.Name] {
			continue
		}

		hint := "remove it"
		if len(choices) > 0 {
			hint += ", or name a class or an instance that no other provider serves: " + strings.Join(slices.Sorted(maps.Keys(choices)), ", ")
		}
		errs = append(errs, diag.Diagnostic{Code: api.CodeBinding, Pos: p.Pos, Message: "the provider " + p.Name + " serves no Dependency", Hint: hint})
	}
	return errs.Err()
}

// serve points a Dependency on a class at the provider.
func (p *Provider) serve(doc *Document, class string) error {
	binding := p.Binding
	binding.Class = class
	text, err := json.Marshal(api.DependencySpec{Target: p.Target, Binding: &binding})
	if err != nil {
		return err
	}
	written, err := lang.ParseJSON("", text)
	if err != nil {
		return err
	}

	// The new fields have the positions of writ.yaml.
	target := placeValue(written.Get("target"), p.FieldPos["service"])
	bound := placeValue(written.Get("binding"), p.Pos)
	for i, f := range bound.Fields {
		if pos, ok := p.FieldPos[f.Name]; ok {
			bound.Fields[i] = lang.Field{Name: f.Name, Value: placeValue(f.Value, pos)}
		}
	}
	source := doc.Origin.Value()
	spec := source.Get("spec").Without("deletionPolicy").Without("target").With("target", target).With("binding", bound)
	doc.Origin = NewOrigin(doc.Origin.Pos, doc.Origin.Path, source.With("spec", spec))

	tree := doc.Object.Tree()
	unstructured.RemoveNestedField(tree, "spec", "deletionPolicy")
	for _, name := range []string{"target", "binding"} {
		value, err := object.Unmarshal(written.Get(name).AppendJSON(nil))
		if err == nil {
			err = unstructured.SetNestedField(tree, value, "spec", name)
		}
		if err != nil {
			return err
		}
	}
	doc.Object, err = object.FromTree(tree)
	return err
}

// placeValue gives a value and all that is in it one position.
func placeValue(v lang.Value, pos diag.Position) lang.Value {
	v.Pos = pos
	for i, item := range v.Items {
		v.Items[i] = placeValue(item, pos)
	}
	for i, f := range v.Fields {
		v.Fields[i] = lang.Field{Name: f.Name, Value: placeValue(f.Value, pos)}
	}
	return v
}

// stampConsumer makes a change of a workload's variables or providers a change of its pods.
func stampConsumer(doc *Document, dependencies []*api.Dependency) error {
	if len(dependencies) == 0 {
		return nil
	}
	template, at := api.PodTemplate(doc.Object)
	if template == nil {
		return nil
	}

	hash := sha256.New()
	for _, d := range dependencies {
		target := d.Spec.Target
		target.Params = nil // they change the instance, not its address
		if err := json.NewEncoder(hash).Encode(api.DependencySpec{Target: target, BindingName: d.Name, Env: d.Spec.Env, Binding: d.Spec.Binding}); err != nil {
			return err
		}
	}

	tree := doc.Object.Tree()
	path := append(strings.Split(at, ".")[1:], "metadata", "annotations", api.AnnotationVariables)
	err := unstructured.SetNestedField(tree, fmt.Sprintf("%.8x", hash.Sum(nil)), path...)
	if err == nil {
		doc.Object, err = object.FromTree(tree)
	}
	return err
}
