package appset

import (
	"errors"
	"fmt"
	"strconv"

	"dario.cat/mergo"
	"github.com/mitchellh/copystructure"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// parameters are the input of the template for one Application.
type parameters struct {
	// values have the Go types that Argo CD uses, since templates can tell them apart.
	values map[string]any
	// pos is the element, file or Secret that they come from.
	pos diag.Position
}

// mergeDeeply returns a copy of base, in which the values of override take precedence.
func mergeDeeply(base, override map[string]any) (_ map[string]any, err error) {
	// mergo panics if it merges a general map into a map of strings, in Argo CD too.
	defer func() {
		if recover() != nil {
			err = errors.New("the controller fails to merge a nested map into the values, labels or annotations of a generator")
		}
	}()

	merged := map[string]any{}
	for _, values := range []map[string]any{base, override} {
		clone, err := copystructure.Copy(values)
		if err != nil {
			return nil, err
		}
		if err := mergo.Merge(&merged, clone, mergo.WithOverride); err != nil {
			return nil, err
		}
	}
	return merged, nil
}

// flatten returns the scalars of some values as texts, under keys such as a.0.b.
func flatten(values map[string]any) map[string]string {
	flat := map[string]string{}
	for _, name := range sortKeys(values) {
		addFlattened(flat, name, values[name])
	}
	return flat
}

func addFlattened(flat map[string]string, key string, value any) {
	switch value := value.(type) {
	case map[string]any:
		for _, name := range sortKeys(value) {
			addFlattened(flat, key+"."+name, value[name])
		}
	case map[string]string:
		for name, text := range value {
			flat[key+"."+name] = text
		}
	case []any:
		for i, item := range value {
			addFlattened(flat, key+"."+strconv.Itoa(i), item)
		}
	default:
		flat[key] = fmt.Sprint(value)
	}
}

// newParameters flattens the values, unless they are for a Go template.
func (x *expansion) newParameters(values map[string]any, pos diag.Position) parameters {
	if x.isGo && values != nil {
		return parameters{values, pos}
	}

	p := parameters{map[string]any{}, pos}
	for key, text := range flatten(values) {
		p.values[key] = text
	}
	return p
}

func readStrings(object lang.Value) map[string]string {
	texts := map[string]string{}
	for _, f := range object.Fields {
		texts[f.Name] = f.Value.Text
	}
	return texts
}
