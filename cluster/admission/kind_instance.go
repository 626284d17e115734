package admission

import (
	"regexp"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cluster/api"
)

var serviceInstanceStrategy = strategy{
	kind:            api.ServiceInstanceKind,
	plainFinalizers: true,
	validate:        typed((*problems).validateServiceInstance),
	supported:       allFields,
}

var versionPattern = regexp.MustCompile(`^[0-9]{1,9}(\.[0-9]{1,9}){0,3}$`)

func (p *problems) validateServiceInstance(i *api.ServiceInstance) {
	p.check(".metadata.name", i.Name, validation.IsDNS1123Label(i.Name))
	p.oneOf(".spec.deletionPolicy", i.Spec.DeletionPolicy, "retain", "delete")

	if i.Spec.Class == "" {
		p.required(".spec.class", "name a ServiceClass, such as postgres")
	}
	if i.Spec.Version != "" && !versionPattern.MatchString(i.Spec.Version) {
		p.add(api.CodeInvalid, ".spec.version", "for any other tag, set image", `must be a version such as "18" or "11.8"`)
	}
}

// validateUse checks a Dependency on a named instance.
func (p *problems) validateUse(s api.DependencySpec) {
	t := s.Target
	if t.Use == "" {
		return
	}

	if t.Class == "" {
		p.required(".spec.target.class", "name the class of the instance "+t.Use)
	}
	if t.Instance != "" {
		p.add(api.CodeInvalid, ".spec.target.use", "remove instance, key, offer and where", "selects the instance by itself")
	}

	hint := "move it to the declaration of the instance " + t.Use
	if t.Params != nil {
		p.add(api.CodeInvalid, ".spec.target.params", hint, "cannot be set together with use")
	}
	if s.DeletionPolicy != "" {
		p.add(api.CodeInvalid, ".spec.deletionPolicy", hint, "cannot be set together with use")
	}
}

func (p *problems) validateVersions(v *api.ClassVersions) {
	if v == nil {
		return
	}

	if !strings.Contains(v.Image, "${version}") {
		p.invalid(".spec.versions.image", "must contain ${version}")
	}
	for i, text := range v.Patterns {
		at := api.IndexPath(".spec.versions.patterns", i)
		if pattern, err := regexp.Compile(text); err != nil {
			p.invalid(at, "%v", err)
		} else if pattern.NumSubexp() == 0 {
			p.invalid(at, "must have a group around the version")
		}
	}
}
