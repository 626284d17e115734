package lang

import (
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang/diag"
)

// FindReplacedResources takes the options of a workload of the standard library, at
// path. It returns a warning for each limit and request that is lost because the option
// container, which is merged only one level deep, replaces all limits or requests.
func FindReplacedResources(options Value, path string) (found diag.List) {
	for _, section := range []string{".resources.limits", ".resources.requests"} {
		replacement, override := findOverride(options, "container"+section)
		if replacement.Value.Kind != Object && !isKnownNull(replacement.Value) {
			continue
		}

		original, _ := options.At(section)
		for _, f := range original.Fields {
			if _, isKept := replacement.Value.Field(f.Name); !isKept {
				found = append(found, diag.Diagnostic{
					Code: CodeDropped, Pos: f.Pos, Path: path,
					Message: fmt.Sprintf("%s is dropped, because %s replaces all of %s", JoinField(section, f.Name)[1:], override, section[1:]),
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

// FindReplacedSettings takes the arguments all and of of the standard library's
// environment selector. It returns a warning for each override that omits a part of the
// setting that it replaces. An empty override clears a setting on purpose.
func FindReplacedSettings(all, of Value) (found diag.List) {
	for _, environment := range of.Fields {
		for _, override := range environment.Value.Fields {
			setting := JoinField("all", override.Name)
			omitted := listOmittedFields(all.Get(override.Name), override.Value, setting)
			if len(omitted) == 0 || len(override.Value.Fields) == 0 {
				continue
			}

			path := JoinField(JoinField("of", environment.Name), override.Name)
			found = append(found, diag.Diagnostic{
				Code:    CodeDropped,
				Pos:     override.Pos,
				Message: fmt.Sprintf("%s replaces the whole setting, and drops %s", path, strings.Join(omitted, ", ")),
				Hint:    "repeat these values in the override, or make the part that differs a setting of its own",
			})
		}
	}
	return found
}

// listOmittedFields returns the paths of the fields of original that replacement lacks.
func listOmittedFields(original, replacement Value, path string) (omitted []string) {
	if replacement.Kind != Object {
		return nil
	}

	for _, f := range original.Fields {
		at := JoinField(path, f.Name)
		if kept, ok := replacement.Field(f.Name); ok {
			omitted = append(omitted, listOmittedFields(f.Value, kept, at)...)
		} else {
			omitted = append(omitted, at)
		}
	}
	slices.Sort(omitted)
	return omitted
}
