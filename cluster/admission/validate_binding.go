package admission

import (
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/binding"
)

// validateVariables checks the syntax of a Dependency's spec.env.
func (p *problems) validateVariables(env map[string]string) {
	for _, name := range slices.Sorted(maps.Keys(env)) {
		at := api.FieldPath(".spec.env", name)
		p.check(at, name, validation.IsEnvVarName(name))
		if name == api.BindingRootVariable {
			p.add(api.CodeBinding, at, "set it in the container", "%s cannot come from a binding", name)
		}
		if err := binding.ValidateVariable(env[name]); err != nil {
			p.add(api.CodeBinding, at, `write an entry such as "uri", or text such as "${host}:${port}"; a constant belongs in the container's env`, "%v", err)
		}
	}
}

// validateTemplates checks that the entries of a class can be composed.
func (p *problems) validateTemplates(c *api.ServiceClass) {
	const at = ".spec.binding.templates"
	for _, name := range slices.Sorted(maps.Keys(c.Spec.Binding.Templates)) {
		p.check(api.FieldPath(at, name), name, validation.IsConfigMapKey(name))
		if _, isFixed := c.Spec.Binding.Entries[name]; isFixed {
			p.invalid(api.FieldPath(at, name), "is in entries too")
		}
	}

	if _, problem := binding.ForInstance(c, binding.Address{Host: "host", Port: "1"}); problem != nil {
		p.add(problem.Code, at, problem.Hint, "%s", problem.Message)
	}
}

func (p *problems) validateExistingBinding(b *api.ExistingBinding) {
	const at = ".spec.binding"
	if b == nil {
		return
	}

	if b.Class == "" {
		p.required(at+".class", "name the class that the target stands in for")
	}
	if b.Secret != "" {
		p.check(at+".secret", b.Secret, validation.IsDNS1123Subdomain(b.Secret))
	} else if len(b.Keys) > 0 {
		p.invalid(at+".keys", "requires secret")
	}

	for _, name := range slices.Sorted(maps.Keys(b.Keys)) {
		path := api.FieldPath(at+".keys", name)
		p.validateEntryName(path, name)
		p.check(path, b.Keys[name], validation.IsConfigMapKey(b.Keys[name]))
		if _, isFixed := b.Entries[name]; isFixed {
			p.invalid(path, "is in entries too")
		}
	}

	for _, name := range slices.Sorted(maps.Keys(b.Entries)) {
		path := api.FieldPath(at+".entries", name)
		p.validateEntryName(path, name)
		if name == "password" {
			p.add(api.CodeBinding, path, "put it in a Secret, and name that in secret", "a password would show in plans and history")
		} else if err := binding.ValidateTemplate(b.Entries[name]); err != nil {
			p.add(api.CodeBinding, path, "", "%v", err)
		}
	}

	if err := binding.ValidateTemplate(b.URISuffix); err != nil {
		p.add(api.CodeBinding, at+".uriSuffix", "", "%v", err)
	}
}

func (p *problems) validateEntryName(at, name string) {
	p.check(at, name, validation.IsConfigMapKey(name))
	if name == "host" || name == "port" {
		p.add(api.CodeBinding, at, "remove it", "the %s comes from the target, which is all that the consumer may reach", name)
	}
}
