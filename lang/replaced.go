package lang

import (
	"fmt"

	"github.com/writ-dev/writ/lang/diag"
)

// FindReplacedResources takes the options of a workload of the standard library, at
// path. It returns a warning for each limit and request that is lost because the option
// container, which is merged only one level deep, replaces all limits or requests.
func FindReplacedResources(options Value, path string) (found diag.List) {
	for _, section := range []string{".resources.limits", ".resources.requests"} {
		replacement, _ := options.At(".container" + section)
		original, _ := options.At(section)
		for _, f := range original.Fields {
			if _, isKept := replacement.Field(f.Name); !isKept && replacement.Kind == Object {
				found = append(found, diag.Diagnostic{
					Code: CodeDropped, Pos: f.Pos, Path: path,
					Message: fmt.Sprintf("%s is dropped, because container%s replaces all of %s", JoinField(section, f.Name)[1:], section, section[1:]),
					Hint:    "set all of them under resources, or repeat this one under container",
				})
			}
		}
	}
	sidecars, _ := options.Field("sidecars")
	for _, f := range sidecars.Fields {
		found = append(found, FindReplacedResources(f.Value, path)...)
	}
	initContainers, _ := options.Field("initContainers")
	for _, item := range initContainers.Items {
		found = append(found, FindReplacedResources(item, path)...)
	}
	return found
}
