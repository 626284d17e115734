package access

import (
	"cmp"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/internal/blueprint"
)

// FindServerImage returns the image that an instance runs, or else the image that it would
// get. s has the class and the live objects. The result is empty if the image is unknown.
func FindServerImage(s Getter, d *Declaration) string {
	class := Find[api.ServiceClass](s, api.ServiceClassKind.Key("", d.Spec.Class))
	if class == nil {
		return ""
	}

	image := &imageChoice{declared: d, versions: *cmp.Or(class.Spec.Versions, new(api.ClassVersions))}
	if b := Find[api.Blueprint](s, api.BlueprintKind.Key("", class.Spec.Blueprint)); b != nil {
		// A plan reports the problems of the parameters and the Blueprint.
		params, _ := resolveParams(class, d)
		_, _ = blueprint.Expand(b, blueprint.Values{
			Namespace: d.Namespace, Name: d.Name, Live: s.Get, Image: image.choose,
			Param: func(name string) any { return params[name] }, Generate: func(label string) string { return label },
		})
	}

	if image.field == nil {
		return image.choose(blueprint.ImageField{})
	}
	return cmp.Or(image.field.Live, image.chosen)
}
