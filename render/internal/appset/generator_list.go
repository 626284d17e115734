package appset

import (
	"encoding/json"

	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/lang"
)

func (x *expansion) generateList(spec lang.Value) (sets []parameters, _ error) {
	for _, element := range spec.Get("elements").Items {
		var values map[string]any
		if err := json.Unmarshal(element.AppendJSON(nil), &values); err != nil {
			return nil, newError(element, "the element is not an object", "write it as NAME: VALUE")
		}
		if !x.isGo {
			if err := validateFlatElement(element); err != nil {
				return nil, err
			}
		}
		sets = append(sets, x.newParameters(values, element.Pos))
	}

	text := spec.Get("elementsYaml")
	var elements []map[string]any
	if err := yaml.Unmarshal([]byte(text.Text), &elements); err != nil {
		return nil, newError(text, "elementsYaml is not a list of objects: "+err.Error(), "pass a list through toJson")
	}
	for _, values := range elements {
		sets = append(sets, parameters{values, text.Pos}) // Argo CD never flattens these
	}
	return sets, nil
}

// validateFlatElement requires strings, and under values a map of them.
func validateFlatElement(element lang.Value) error {
	values, hasValues := element.Field("values")
	if hasValues && values.Kind != lang.Object {
		return newError(values, "the parameter values is not an object", "rename it, or set goTemplate: true")
	}

	for _, f := range append(element.Without("values").Fields, values.Fields...) {
		if f.Value.Kind != lang.String {
			return newError(f.Value, "the parameter "+f.Name+" is not a string", "quote it, or set goTemplate: true")
		}
	}
	return nil
}
