package render

import (
	"maps"
	"slices"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/structural"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render/internal/schema"
)

// findMisspeltNulls returns a warning for each null whose name is not a field of the
// document's built-in kind. Validation never sees a null field.
func findMisspeltNulls(document lang.Value) diag.List {
	if _, hasNulls := dropNulls(document); !hasNulls {
		return nil
	}

	kind, ok := schema.Lookup(document.Get("apiVersion").Text, document.Get("kind").Text)
	if !ok {
		return nil
	}
	return checkNullNames(document, schema.Fields(kind), nil)
}

func checkNullNames(v lang.Value, s *structural.Schema, path []lang.Element) (found diag.List) {
	if s == nil {
		return nil
	}

	for i, item := range v.Items {
		found = append(found, checkNullNames(item, s.Items, append(path, lang.Element{Index: i}))...)
	}

	for _, f := range v.Fields {
		at := append(path, lang.Element{Name: f.Name, Index: -1})
		if field := s.Property(f.Name); field != nil || f.Value.Kind != lang.Null {
			found = append(found, checkNullNames(f.Value, field, at)...)
			continue
		}

		if s.PreserveUnknown || len(s.Properties) == 0 {
			continue
		}

		hint := "there is no such field here; correct its name or place, or delete it"
		if meant := api.Nearest(f.Name, slices.Sorted(maps.Keys(s.Properties))); meant != "" {
			hint = api.DidYouMean(meant)
		}
		found = append(found, diag.Diagnostic{
			Code:    lang.CodeDropped,
			Path:    lang.JoinPath(at),
			Message: "is null, but removes nothing",
			Hint:    hint,
		})
	}
	return found
}
