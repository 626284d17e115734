package reference

import (
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// ListClasses returns the ServiceClasses that a Dependency, a ServiceInstance or a Blueprint names, or the
// Blueprint of a ServiceClass.
func ListClasses(k object.Key, root Node) (keys []object.Key) {
	if k.Group != api.Group {
		return nil
	}

	add := func(kind api.Kind, path string) {
		for _, name := range root.Texts(path) {
			keys = append(keys, kind.Key("", name))
		}
	}
	switch k.Kind {
	case api.DependencyKind.Kind:
		add(api.ServiceClassKind, "spec.target.class")
		add(api.ServiceClassKind, "spec.binding.class")
	case api.ServiceInstanceKind.Kind:
		add(api.ServiceClassKind, "spec.class")
	case api.BlueprintKind.Kind:
		add(api.ServiceClassKind, "spec.objects.spec.target.class")
	case api.ServiceClassKind.Kind:
		add(api.BlueprintKind, "spec.blueprint")
	}
	return keys
}
