// Package custom makes kinds of CustomResourceDefinitions: what the schema of
// objects is, which of their fields are whose, and how they are shown. It is
// pure: a set is compiled from the definitions in one state of the cluster.
//
// The versions of a kind that are served differ in their names: all are what the
// schema of the stored version says, so nothing is lost on the way between them.
package custom

import (
	"bytes"
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/ownership"
	"github.com/writ-dev/writ/cluster/structural"
)

// Kind is a kind that a definition has made.
type Kind struct {
	api.Kind
	// Definition is the object's name, ListKind the kind of lists.
	Definition, ListKind string
	// Versions are those served. Kind has the stored one.
	Versions []string
	Schema   *structural.Schema
	// Tree is the schema as written, of the whole object.
	Tree       map[string]any
	Fields     *ownership.Fields
	Columns    []Column
	Selectable []string // paths without the first dot: spec.color
	scale      *api.DefinitionScale
	// Warnings are for everybody who uses a deprecated version, by its name.
	Warnings map[string]string
	// revision is the CRD's. hasDefaults may be true for a schema without any.
	revision    uint64
	hasDefaults bool
}

// Set is all the kinds that are defined.
type Set struct {
	kinds  []*Kind // by group and kind
	byName map[string]*Kind
	byCRD  map[object.Object]*Kind
}

// Compile returns the kinds of stored CRDs. Their schemas are not validated
// again, so stricter validation never stops a kind from being served.
func Compile(definitions iter.Seq[object.Object]) *Set { return new(Set).Recompile(definitions) }

// Recompile is Compile that reuses the kinds of s whose CRD has not changed.
func (s *Set) Recompile(definitions iter.Seq[object.Object]) *Set {
	compiled := s.byCRD
	s = &Set{byName: map[string]*Kind{}, byCRD: map[object.Object]*Kind{}}
	for o := range definitions {
		k := compiled[o]
		if k == nil {
			if k, _ = buildKind(o, structural.ParseStoredDefinition(o.Tree()), nil); k == nil {
				continue
			}
		}
		s.byCRD[o] = k
		s.kinds = append(s.kinds, k)
		s.byName[k.Group+"/"+k.Kind.Kind] = k
	}
	return s
}

// Kinds are the kinds, in the order of their definitions' names.
func (s *Set) Kinds() []*Kind {
	if s == nil {
		return nil
	}
	return s.kinds
}

// Lookup finds a kind by group and kind.
func (s *Set) Lookup(group, kind string) (*Kind, bool) {
	if s == nil {
		return nil, false
	}
	k, ok := s.byName[group+"/"+kind]
	return k, ok
}

// ByResource finds a kind by group and plural resource.
func (s *Set) ByResource(group, resource string) (*Kind, bool) {
	for _, k := range s.Kinds() {
		if k.Group == group && k.Resource == resource {
			return k, true
		}
	}
	return nil, false
}

// NewFromUpdate is New for a CRD that replaces old, which is zero on create.
// Schema problems are accepted if old has exactly the same ones.
func NewFromUpdate(o, old object.Object) (*Kind, []api.Problem) {
	def, problems := structural.ParseDefinition(o.Tree())
	if len(problems) > 0 && !old.IsZero() {
		if _, existing := structural.ParseDefinition(old.Tree()); slices.Equal(problems, existing) {
			def, problems = structural.ParseStoredDefinition(o.Tree()), nil
		}
	}
	return buildKind(o, def, problems)
}

func buildKind(o object.Object, def *structural.Definition, problems []api.Problem) (*Kind, []api.Problem) {
	typed, err := api.Decode[api.CustomResourceDefinition](o)
	if err != nil {
		return nil, append(problems, api.Problem{Code: api.CodeInvalid, Message: err.Error()})
	}
	problems = append(problems, limits(typed)...)
	if len(problems) > 0 {
		return nil, problems
	}
	i := slices.IndexFunc(typed.Spec.Versions, func(v api.DefinitionVersion) bool { return v.Storage })
	if i < 0 || i >= len(def.Versions) {
		return nil, []api.Problem{{Code: api.CodeInvalid, Path: ".spec.versions", Message: "must have a storage version"}}
	}
	v, at := typed.Spec.Versions[i], api.IndexPath(".spec.versions", i)
	k := &Kind{Definition: typed.Name, Schema: def.Versions[i].Schema, Warnings: map[string]string{}}
	k.Kind, _ = typed.Defines()
	k.revision, k.hasDefaults = parseRevision(o), bytes.Contains(o.JSON(), []byte(`"default"`))
	for _, v := range typed.Spec.Versions {
		if v.Served {
			k.Versions = append(k.Versions, v.Name)
		}
		if v.Deprecated {
			k.Warnings[v.Name] = fmt.Sprintf("%s %s is deprecated", k.In(v.Name).APIVersion(), k.Kind.Kind)
			if v.DeprecationWarning != nil {
				k.Warnings[v.Name] = *v.DeprecationWarning
			}
		}
	}
	k.ListKind = cmp.Or(typed.Spec.Names.ListKind, typed.Spec.Names.Kind+"List")
	if s := v.Subresources; s != nil {
		k.scale = s.Scale
		problems = append(problems, scalePaths(at+".subresources.scale", s.Scale)...)
	}
	for n, f := range v.SelectableFields {
		path, ok := plainPath(f.JSONPath)
		if !ok {
			problems = append(problems, api.Problem{Code: api.CodeInvalid, Path: api.IndexPath(at+".selectableFields", n) + ".jsonPath", Message: fmt.Sprintf("invalid field path %q", f.JSONPath)})
			continue
		}
		k.Selectable = append(k.Selectable, strings.Join(path, "."))
	}
	var more []api.Problem
	k.Columns, more = columns(at+".additionalPrinterColumns", v.AdditionalPrinterColumns)
	problems = append(problems, more...)
	k.Tree = schemaTree(o.Tree(), i)
	if k.Fields, err = ownership.Custom(k.Kind, k.Tree); err != nil {
		problems = append(problems, api.Problem{Code: api.CodeInvalid, Path: at + ".schema", Message: err.Error()})
	}
	if len(problems) > 0 {
		return nil, problems
	}
	return k, nil
}

// In returns the kind in another of its versions.
func (k *Kind) In(version string) api.Kind {
	in := k.Kind
	in.Version = version
	return in
}

// limits reports what Kubernetes allows and this server does not.
func limits(d *api.CustomResourceDefinition) []api.Problem {
	var out []api.Problem
	add := func(path, message, hint string) {
		out = append(out, api.Problem{Code: api.CodeInvalid, Path: path, Message: message, Hint: hint})
	}
	if s := d.Spec.Scope; s != "Namespaced" && s != "Cluster" {
		add(".spec.scope", fmt.Sprintf("must be Namespaced or Cluster, not %q", s), "")
	}
	if d.Spec.Names.Plural == "" {
		add(".spec.names.plural", "is required", "")
	}
	if d.Spec.Names.Kind == "" {
		add(".spec.names.kind", "is required", "")
	}
	if d.Spec.PreserveUnknownFields {
		add(".spec.preserveUnknownFields", "must be false", "write x-kubernetes-preserve-unknown-fields: true in the schema")
	}
	if c := d.Spec.Conversion; c != nil && c.Strategy != "" && c.Strategy != "None" {
		add(".spec.conversion.strategy", fmt.Sprintf("conversion strategy %s is not supported", c.Strategy), "use None")
	}
	if !slices.ContainsFunc(d.Spec.Versions, func(v api.DefinitionVersion) bool { return v.Served }) {
		add(".spec.versions", "at least one version must be served", "write served: true")
	}
	if _, ok := api.Lookup(d.Spec.Group, d.Spec.Names.Kind); ok || d.Spec.Group == api.Definition.Group || strings.HasSuffix(d.Spec.Group, "."+api.Group) || d.Spec.Group == api.Group {
		add(".spec.group", "is a reserved API group", "use your own domain")
	}
	return out
}

// schemaTree is the schema of the i-th version with what every object has.
func schemaTree(definition map[string]any, i int) map[string]any {
	at := func(v any, key string) any {
		m, _ := v.(map[string]any)
		return m[key]
	}
	versions, _ := at(at(definition, "spec"), "versions").([]any)
	written, _ := at(at(versions[i], "schema"), "openAPIV3Schema").(map[string]any)
	return ownership.AddRootFields(written)
}
