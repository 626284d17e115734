package ownership

import (
	"encoding/json"
	"reflect"
	"slices"
	"time"

	"sigs.k8s.io/structured-merge-diff/v7/fieldpath"
	smd "sigs.k8s.io/structured-merge-diff/v7/schema"
	"sigs.k8s.io/structured-merge-diff/v7/value"

	"github.com/writ-dev/writ/cluster/object"
)

// Create is Update for an object that is new and of which nothing but sent was
// asked for. It returns what metadata.managedFields is to be, nil for none.
//
// Most writes are such, and their answer depends on the form of sent only. So it
// is written down directly; the library, which compares with an object of which
// nothing is set, is asked about what is unusual.
func (f *Fields) Create(w Write, sent map[string]any) (any, error) {
	if b, ok := f.made(sent); ok && w.Manager != "" && w.Sub == "" {
		if len(b) == 0 {
			return nil, nil
		}
		manager, err := object.Marshal(w.Manager)
		if err != nil {
			return nil, err
		}
		return json.RawMessage(slices.Concat([]byte(`[{"apiVersion":"`+f.kind.APIVersion()+`","fieldsType":"FieldsV1","fieldsV1":`), b,
			[]byte(`,"manager":`), manager, []byte(`,"operation":"Update","time":"`+w.Now.UTC().Format(time.RFC3339)+`"}]`))), nil
	}
	list, err := f.Update(w, nil, sent, sent)
	if len(list) == 0 {
		return nil, err
	}
	return list, err
}

// made returns the set of the fields of a new object in the form of FieldsV1,
// empty if there are none; not ok when the library must be asked.
func (f *Fields) made(sent map[string]any) (b []byte, ok bool) {
	if m, _ := sent["metadata"].(map[string]any); m["managedFields"] != nil || f.typ == nil {
		return nil, false
	}
	s := setWriter{schema: f.typ.Schema, status: f.kind.Status}
	some := s.value(0, f.typ.TypeRef, f.empty, true, sent)
	if !some {
		return nil, !s.odd
	}
	return s.b, !s.odd
}

// setWriter writes a set of fields.
type setWriter struct {
	b      []byte
	schema *smd.Schema
	// status says that the field status is somebody else's.
	status bool
	// top is the field of the document that is being written.
	top string
	// odd is set when the rest is not to be relied on.
	odd bool
}

// unowned are the fields of metadata that no manager has.
var unowned = []string{"name", "namespace", "creationTimestamp", "selfLink", "uid", "clusterName", "generation", "managedFields", "resourceVersion"}

// value writes what of v is not in was, and says whether there is anything. If it
// had no value before, not even null, the field itself is in the set too. depth
// counts fields.
func (s *setWriter) value(depth int, t smd.TypeRef, was any, had bool, v any) (some bool) {
	a, ok := s.schema.Resolve(t)
	if !ok || s.odd {
		return s.give()
	}
	begin := len(s.b)
	s.b = append(s.b, '{')
	switch x := v.(type) {
	case map[string]any:
		w, isMap := was.(map[string]any)
		if a.Map == nil || was != nil && !isMap {
			return s.give()
		}
		if a.Map.ElementRelationship != smd.Atomic && len(x)+len(w) > 0 {
			some = s.fields(depth, a.Map, w, x, !had)
			break
		}
		some = !had || !reflect.DeepEqual(was, v)
	case []any:
		w, isList := was.([]any)
		if a.List == nil || was != nil && !isList {
			return s.give()
		}
		if a.List.ElementRelationship != smd.Atomic && len(x)+len(w) > 0 {
			if len(w) > 0 {
				return s.give()
			}
			some = s.elements(depth, a.List, x, !had)
			break
		}
		some = !had || !reflect.DeepEqual(was, v)
	case nil:
		return s.give()
	default:
		if a.Scalar == nil {
			return s.give()
		}
		some = !had || was != v
	}
	if !some {
		s.b = s.b[:begin]
		return false
	}
	s.b = append(s.b, '}')
	return true
}

func (s *setWriter) give() bool {
	s.odd = true
	return false
}

// fields writes the members of a map that are not in was; self says that the map
// itself is new.
func (s *setWriter) fields(depth int, t *smd.Map, was, v map[string]any, self bool) (some bool) {
	if self && len(v) > 0 {
		s.b = append(s.b, `".":{}`...)
	}
	for _, name := range sorted(v) {
		if depth == 0 {
			s.top = name
		}
		if depth == 0 && name == "status" && s.status || depth == 1 && s.top == "metadata" && slices.Contains(unowned, name) {
			continue
		}
		element := t.ElementType
		if f, ok := t.FindField(name); ok {
			element = f.Type
		}
		old, had := was[name]
		some = s.member("f:", name, some || self, func() bool { return s.value(depth+1, element, old, had, v[name]) }) || some
	}
	return some || self
}

func sorted(m map[string]any) []string {
	names := make([]string, 0, len(m))
	for name := range m {
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}

// member writes one path element, of a prefix and a name, and what is below it, or
// nothing.
func (s *setWriter) member(prefix, name string, more bool, below func() bool) bool {
	begin := len(s.b)
	if more {
		s.b = append(s.b, ',')
	}
	if plainText(name) {
		s.b = append(append(append(append(s.b, '"'), prefix...), name...), `":`...)
	} else {
		text, err := object.Marshal(prefix + name)
		if err != nil {
			return s.give()
		}
		s.b = append(append(s.b, text...), ':')
	}
	if !below() {
		s.b = s.b[:begin]
		return false
	}
	return true
}

// plainText says whether JSON has s as it is, between quotes.
func plainText(s string) bool {
	for i := range len(s) {
		if c := s[i]; c < ' ' || c > '~' || c == '"' || c == '\\' {
			return false
		}
	}
	return true
}

// elements writes the elements of a new list that are told apart by their values
// or by some of their fields.
func (s *setWriter) elements(depth int, t *smd.List, v []any, self bool) bool {
	names := make(map[string]any, len(v))
	for _, e := range v {
		name, ok := s.element(t, e)
		if _, twice := names[name]; twice || !ok {
			return s.give()
		}
		names[name] = e
	}
	if self {
		s.b = append(s.b, `".":{}`...)
	}
	some := self
	for _, name := range sorted(names) {
		some = s.member("", name, some, func() bool { return s.value(depth+1, t.ElementType, nil, false, names[name]) }) || some
	}
	return some
}

// element names an element of a list.
func (s *setWriter) element(t *smd.List, v any) (string, bool) {
	p, err := plain(v)
	if err != nil {
		return "", false
	}
	var e fieldpath.PathElement
	m, isMap := p.(map[string]any)
	switch {
	case len(t.Keys) == 0 && !isMap && p != nil:
		text := value.NewValueInterface(p)
		e.Value = &text
	case len(t.Keys) > 0 && isMap:
		var keys value.FieldList
		for _, k := range t.Keys {
			key := m[k]
			if key == nil {
				key = s.defaultOf(t, k)
			}
			if key != nil {
				keys = append(keys, value.Field{Name: k, Value: value.NewValueInterface(key)})
			}
		}
		if len(keys) == 0 {
			return "", false
		}
		keys.Sort()
		e.Key = &keys
	default:
		return "", false
	}
	text, err := fieldpath.SerializePathElement(e)
	return text, err == nil
}

// defaultOf is what a field counts as where it is not set.
func (s *setWriter) defaultOf(t *smd.List, key string) any {
	a, ok := s.schema.Resolve(t.ElementType)
	if !ok || a.Map == nil {
		return nil
	}
	f, _ := a.Map.FindField(key)
	return f.Default
}
