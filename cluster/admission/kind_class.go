package admission

import (
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/api/validate/content"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/internal/blueprint"
	"github.com/writ-dev/writ/cluster/object"
)

var (
	serviceClassStrategy = strategy{kind: api.ServiceClassKind, plainFinalizers: true, validate: typed((*problems).validateServiceClass), supported: allFields}
	blueprintStrategy    = strategy{kind: api.BlueprintKind, plainFinalizers: true, validate: typed((*problems).validateBlueprint), supported: allFields}
	bindingStrategy      = strategy{kind: api.BindingKind, plainFinalizers: true, supported: allFields}
)

func (p *problems) validateServiceClass(c *api.ServiceClass) {
	p.check(".metadata.name", c.Name, validation.IsDNS1035Label(c.Name))
	_, problems := blueprint.ParseParams(c)
	p.list = append(p.list, problems...)
	for i, tenancy := range c.Spec.Tenancy {
		p.oneOf(api.IndexPath(".spec.tenancy", i), tenancy, api.InstanceDedicated, api.InstanceShared)
	}
	for _, name := range slices.Sorted(maps.Keys(c.Spec.Binding.Entries)) {
		p.check(api.FieldPath(".spec.binding.entries", name), name, validation.IsConfigMapKey(name))
	}
	p.validateTemplates(c)
	p.validateVersions(c.Spec.Versions)
	p.validateTools(c.Spec.Tools)
	if overlap := c.Spec.Binding.OverlapSeconds; overlap != nil && *overlap < 10 {
		p.invalid(".spec.binding.overlapSeconds", "must be at least 10, because pods get a new password within about 5 seconds")
	}
}

func (p *problems) validateTools(tools *api.ClassTools) {
	if tools == nil {
		return
	}

	isOnlyClient := len(tools.Client) > 0 && len(tools.Dump) == 0 && len(tools.Load) == 0
	if !isOnlyClient && (len(tools.Dump) == 0 || len(tools.Load) == 0) {
		p.invalid(".spec.tools", "needs the commands dump and load, or only client")
	}
	if tools.Format != "" {
		p.oneOf(".spec.tools.format", tools.Format, api.FormatPostgreSQL, api.FormatMySQL)
	}
}

// validateBlueprint checks placeholders and field names. Values are validated when they are provisioned.
func (p *problems) validateBlueprint(b *api.Blueprint) {
	sample := blueprint.Values{Namespace: "default", Name: "instance", Param: func(name string) any { return name }, Generate: func(label string) string { return label }}
	if _, problem := blueprint.Expand(b, sample); problem != nil {
		p.list = append(p.list, *problem)
	}
	for i, raw := range b.Spec.Objects {
		if o, err := blueprint.ExpandObject(raw.Raw, sample); err == nil {
			p.validateFieldNames(api.IndexPath(".spec.objects", i), o)
		}
	}
	p.validateOperator(b.Spec.Operator)
}

// validateFieldNames ignores wrong types, because a sample parameter is always a string.
func (p *problems) validateFieldNames(at string, o object.Object) {
	kind, ok := api.Lookup(o.Group(), o.Kind())
	if !ok || !kind.Is(o) {
		return
	}

	for _, problem := range Strict(kind, o) {
		if problem.Code == api.CodeUnknownField {
			problem.Path = at + problem.Path
			p.list = append(p.list, problem)
		}
	}
}

func (p *problems) validateOperator(o *api.BlueprintOperator) {
	const at = ".spec.operator"
	if o == nil {
		return
	}

	fill := func(text string) string { return blueprint.FillName(text, "instance") }
	p.check(at+".service", o.Service, validation.IsDNS1035Label(fill(o.Service)))
	p.check(at+".secret", o.Secret, validation.IsDNS1123Subdomain(fill(o.Secret)))
	p.portNumber(at+".port", int64(o.Port))
	if o.TargetPort != 0 {
		p.portNumber(at+".targetPort", int64(o.TargetPort))
	}

	if len(o.Selector) == 0 {
		p.required(at+".selector", "copy the selector of the operator's Service, with ${name} for the instance's name")
	}
	for _, name := range slices.Sorted(maps.Keys(o.Selector)) {
		p.check(api.FieldPath(at+".selector", name), o.Selector[name], append(content.IsLabelKey(name), content.IsLabelValue(fill(o.Selector[name]))...))
	}
}

// validateClassFields checks the fields of a Dependency that belong to target.class.
func (p *problems) validateClassFields(d *api.Dependency) {
	s, t := d.Spec, d.Spec.Target
	p.validateUse(s)
	p.oneOf(".spec.target.instance", t.Instance, api.InstanceDedicated, api.InstanceShared, api.InstanceExact, api.InstanceAny)
	p.oneOf(".spec.deletionPolicy", s.DeletionPolicy, "retain", "delete")
	for _, f := range []struct {
		path         string
		set, allowed bool
		needs        string
	}{
		{".spec.target.class", t.Class != "", t.Service == nil && t.External == nil, "a target without service and external"},
		{".spec.target.instance", t.Instance != "", t.Class != "", "target.class"},
		{".spec.target.instance", t.Instance == api.InstanceExact, t.Offer != nil, "target.offer"},
		{".spec.bindingName", s.BindingName != "", s.HasBindingFiles(), "target.class or binding"},
		{".spec.binding", s.Binding != nil, t.Class == "", "target.service or target.external"},
		{".spec.target.offer", t.Offer != nil, t.Instance == api.InstanceExact, "instance: exact"},
		{".spec.target.where", t.Where != nil, t.Instance == api.InstanceAny, "instance: any"},
		{".spec.target.key", t.Key != "", t.Instance == api.InstanceShared, "instance: shared"},
		{".spec.target.params", t.Params != nil, t.Provisions(), "a dedicated or shared instance"},
		{".spec.deletionPolicy", s.DeletionPolicy != "", t.Provisions(), "a dedicated or shared instance"},
	} {
		if f.set && !f.allowed {
			p.invalid(f.path, "requires %s", f.needs)
		}
	}
	if s.BindingName != "" {
		p.check(".spec.bindingName", s.BindingName, validation.IsDNS1123Subdomain(s.BindingName))
	}
	if service := d.TargetService(); t.Class != "" && service != nil {
		p.check(".spec.target", service.Name, validation.IsDNS1123Label(service.Name))
	}
}
