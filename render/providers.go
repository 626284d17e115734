package render

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
)

// applyProviders gives the instances, and the Dependencies on classes, an environment's providers.
func (x *binder) applyProviders(providers []Provider) {
	if len(providers) == 0 {
		return
	}

	served := map[string][]string{} // instances by provider
	isReplaced := map[object.Key]bool{}
	for i, doc := range x.documents {
		names := listProviderNames(doc.Object)
		p := findProvider(providers, names)
		if p == nil {
			continue
		}

		served[p.Name] = append(served[p.Name], names[0])
		switch d := DecodeDependency(doc.Object); {
		case d != nil:
			x.retarget(&x.documents[i], p.buildSpec(d), p.locateField)
		case p.IsExisting():
			isReplaced[doc.Object.Key()] = true
		default:
			x.redeclare(&x.documents[i], p)
		}
	}
	x.remove(func(k object.Key) bool { return isReplaced[k] })

	for _, p := range providers {
		instances := slices.Compact(slices.Sorted(slices.Values(served[p.Name])))
		if len(instances) > 1 && p.IsExisting() {
			x.errs = append(x.errs, diag.Diagnostic{
				Code: api.CodeBinding, Pos: p.Pos, Message: fmt.Sprintf("the provider %s would merge separate instances: %s", p.Name, strings.Join(instances, ", ")),
				Hint: "give each its own provider under that name, or ask for a shared instance",
			})
		}
	}
}

// buildSpec returns the target and the binding with which a provider serves a Dependency.
func (p *Provider) buildSpec(d *api.Dependency) api.DependencySpec {
	if p.IsExisting() {
		binding := p.Binding
		binding.Class = d.Spec.Target.Class
		return api.DependencySpec{Target: p.Target, Binding: &binding}
	}

	target := d.Spec.Target
	target.Class = cmp.Or(p.Target.Class, target.Class)
	if target.Use == "" && (target.Provisions() || p.Target.Class != "") {
		target.Params = p.chooseParams(target.Params)
	}
	return api.DependencySpec{Target: target}
}

// IsExisting reports whether the provider is an existing service, so that nothing is provisioned.
func (p *Provider) IsExisting() bool { return p.Target.Service != nil || p.Target.External != nil }

// chooseParams returns the parameters of an instance. The parameters of a provider with a class
// replace all declared ones. Without a class, they replace only their namesakes.
func (p *Provider) chooseParams(declared *runtime.RawExtension) *runtime.RawExtension {
	if p.Target.Class != "" || p.Target.Params == nil || declared == nil {
		return cmp.Or(p.Target.Params, declared)
	}

	var merged map[string]json.RawMessage
	if cmp.Or(json.Unmarshal(declared.Raw, &merged), json.Unmarshal(p.Target.Params.Raw, &merged)) != nil {
		return declared // the checks report that they are no object
	}
	text, _ := json.Marshal(merged) // it was decoded from JSON
	return &runtime.RawExtension{Raw: text}
}

// redeclare gives a ServiceInstance the class and the parameters of a provider.
func (x *binder) redeclare(doc *Document, p *Provider) {
	declared := access.ReadDeclaration(doc.Object).Spec
	spec := api.ServiceInstanceSpec{Class: cmp.Or(p.Target.Class, declared.Class)}
	if p.Target.Params != nil {
		spec.Params = p.chooseParams(declared.Params)
	}

	dropped := ""
	if spec.Class != declared.Class {
		dropped = "image" // it fits only the declared class
	}
	rewriteSpec(x, doc, spec, dropped, p.locateField)
}

// locateField returns where writ.yaml has a field of the target or the binding.
func (p *Provider) locateField(name string) diag.Position {
	if name == "external" {
		name = "service"
	}
	return cmp.Or(p.FieldPos[name], p.Pos)
}

// listProviderNames returns the names that select a ServiceInstance or a Dependency on a
// class, the most specific first. It returns nil for any other document.
func listProviderNames(o object.Object) []string {
	var class string
	if d := DecodeDependency(o); d != nil {
		class = d.Spec.Target.Class
	} else if declared := access.ReadDeclaration(o); declared != nil {
		class = declared.Spec.Class
	}
	if class == "" {
		return nil
	}

	instance := cmp.Or(access.ReadInstanceKey(o).Name, o.Name())
	return []string{o.Namespace() + "/" + instance, instance, o.Namespace() + "/" + class, class}
}

func findProvider(providers []Provider, names []string) *Provider {
	for _, name := range names {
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
			names := listProviderNames(doc.Object)
			if p := findProvider(providers, names); p != nil {
				used[p.Name] = true
			}

			for _, name := range names {
				if !strings.Contains(name, "/") {
					choices[name] = true
				}
			}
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
