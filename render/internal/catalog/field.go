package catalog

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/expression"
	"github.com/writ-dev/writ/cluster/structural"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/render/internal/schema"
)

// Each is the step of a field path that selects any item of a list or value of a map.
const Each = expression.Each

// CheckField returns a problem if no kind has a field at path.
func (c Catalog) CheckField(path []string) *api.Problem {
	var deepest *api.Problem
	for _, k := range c {
		p := CheckField(k.Schema(), path)
		if p == nil {
			return nil
		}
		if deepest == nil || rank(p) > rank(deepest) {
			deepest = p
		}
	}
	return deepest
}

// rank prefers the problem that is deepest in a path, then one with a suggestion.
func rank(p *api.Problem) int {
	if _, hasFix := p.Fix(); hasFix {
		return 2*len(p.Path) + 1
	}
	return 2 * len(p.Path)
}

// CheckField returns a problem if a schema has no field at path. The problem's Path
// ends with the first step that does not exist.
func CheckField(s *structural.Schema, path []string) *api.Problem {
	at := ""
	for _, step := range path {
		if s == nil || s.Embedded || s.Type == "" && s.Properties == nil && !s.IntOrString {
			return nil
		}
		if step == expression.Member {
			if s.Type != structural.Object {
				return nil
			}
			continue
		}
		parent := at
		if step == Each {
			at += Each
		} else {
			at = lang.JoinField(at, step)
		}
		next, hint := s.Property(step), ""
		switch {
		case s.Items != nil && step == Each:
			next = s.Items
		case s.Items != nil:
			hint = parent + " is a list: select an item"
		case next != nil:
		case s.PreserveUnknown, s.Type == structural.Object && (s.Properties == nil || step == Each):
			return nil
		case s.Properties == nil:
			hint = parent + ` has no fields; write a key that contains dots as ["a.b"]`
		default:
			names := slices.Sorted(maps.Keys(s.Properties))
			hint = "use one of " + lang.Instead(names, step)
			if near := api.Nearest(step, names); near != "" {
				hint = api.DidYouMean(near)
			}
		}
		if s = next; s == nil {
			return &api.Problem{Path: at, Message: fmt.Sprintf("unknown field %s", at), Hint: hint}
		}
	}
	return nil
}

// wrapCustom adds the fields that every object has to a CRD's schema, which may be nil.
func wrapCustom(s *structural.Schema) *structural.Schema {
	text := &structural.Schema{Type: structural.String}
	out := &structural.Schema{Type: structural.Object, PreserveUnknown: true, Properties: map[string]*structural.Schema{}}
	if s != nil {
		out.PreserveUnknown, out.Values = s.PreserveUnknown, s.Values
		maps.Copy(out.Properties, s.Properties)
	}
	maps.Copy(out.Properties, map[string]*structural.Schema{"apiVersion": text, "kind": text, "metadata": schema.Metadata()})
	return out
}

// describeKind returns the field names of one of Writ's kinds, which have only Go types.
func describeKind(k api.Kind) *structural.Schema {
	if k.New == nil {
		return wrapCustom(nil)
	}
	return wrapCustom(DescribeType(reflect.TypeOf(k.New())))
}

// DescribeType returns the field names that a Go type has in JSON.
func DescribeType(t reflect.Type) *structural.Schema {
	return describeType(t, map[reflect.Type]*structural.Schema{})
}

func describeType(t reflect.Type, seen map[reflect.Type]*structural.Schema) *structural.Schema {
	if s, ok := seen[t]; ok {
		return s
	}
	if t.Kind() == reflect.Pointer {
		return describeType(t.Elem(), seen)
	}
	s := &structural.Schema{}
	seen[t] = s
	switch {
	case t.Kind() == reflect.Interface, reflect.PointerTo(t).Implements(reflect.TypeFor[json.Unmarshaler]()):
	case t.Kind() == reflect.Slice:
		s.Type, s.Items = structural.Array, describeType(t.Elem(), seen)
	case t.Kind() == reflect.Map:
		s.Type, s.Values = structural.Object, describeType(t.Elem(), seen)
	case t.Kind() == reflect.Struct:
		s.Type, s.Properties = structural.Object, map[string]*structural.Schema{}
		for f := range t.Fields() {
			if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); name != "" {
				s.Properties[name] = describeType(f.Type, seen)
			} else if f.Anonymous {
				maps.Copy(s.Properties, describeType(f.Type, seen).Properties)
			}
		}
	default:
		s.Type = structural.String // any scalar
	}
	return s
}
