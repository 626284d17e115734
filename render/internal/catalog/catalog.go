// Package catalog tells whether the kinds and fields that a test or a policy names
// exist. A misspelt one matches nothing, so a negative assertion or a rule about it
// would always pass.
//
// The catalog has Kubernetes' kinds, Writ's, and those of a project's CRDs and
// documents. It reports nothing below a field whose schema is unknown.
package catalog

import (
	"cmp"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/structural"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/internal/schema"
	"github.com/writ-dev/writ/render/internal/typo"
)

// Kind is one version of a kind.
type Kind struct {
	Group, Version, Name string
	// Schema returns nil if the kind's fields are unknown.
	Schema func() *structural.Schema
}

// APIVersion returns the kind's group and version as a document writes them.
func (k Kind) APIVersion() string { return path.Join(k.Group, k.Version) }

// Catalog lists kinds, starting with those of the documents.
type Catalog []Kind

// New returns the catalog of a project. CRDs may be among documents or definitions.
func New(documents, definitions []render.Document) Catalog {
	known := slices.Concat(listBuiltin(), listDefined(slices.Concat(documents, definitions)))
	var used Catalog
	for _, d := range documents {
		o := d.Object
		if _, ok := used.find(o.APIVersion(), o.Kind()); ok {
			continue
		}
		k, ok := known.find(o.APIVersion(), o.Kind())
		if !ok {
			k = Kind{o.Group(), path.Base(o.APIVersion()), o.Kind(), func() *structural.Schema { return wrapCustom(nil) }}
		}
		used = append(used, k)
	}
	return append(used, slices.DeleteFunc(known, func(k Kind) bool {
		_, isUsed := used.find(k.APIVersion(), k.Name)
		return isUsed
	})...)
}

var listBuiltin = sync.OnceValue(func() (c Catalog) {
	for _, k := range schema.Kinds() {
		c = append(c, Kind{k.Group(), path.Base(k.APIVersion), k.Kind, func() *structural.Schema { return schema.Fields(k) }})
	}
	for _, k := range api.Kinds {
		if _, ok := c.find(k.APIVersion(), k.Kind); !ok {
			c = append(c, Kind{k.Group, k.Version, k.Kind, sync.OnceValue(func() *structural.Schema { return describeKind(k) })})
		}
	}
	return c
})

func listDefined(documents []render.Document) (c Catalog) {
	for _, d := range documents {
		if d.Object.Kind() != api.Definition.Kind || d.Object.APIVersion() != api.Definition.APIVersion() {
			continue
		}
		var head struct {
			Spec struct {
				Group    string
				Names    struct{ Kind string }
				Versions []struct{ Name string }
			}
		}
		_ = json.Unmarshal(d.Object.JSON(), &head) // checks report an invalid CRD
		for _, version := range head.Spec.Versions {
			// Schemas are large, and most are never needed.
			c = append(c, Kind{head.Spec.Group, version.Name, head.Spec.Names.Kind, sync.OnceValue(func() *structural.Schema {
				crd, _ := structural.ParseDefinition(d.Object.Tree())
				v, _ := crd.Version(version.Name)
				return wrapCustom(v.Schema)
			})})
		}
	}
	return c
}

func (c Catalog) find(apiVersion, name string) (Kind, bool) {
	i := slices.IndexFunc(c, func(k Kind) bool { return k.Name == name && k.APIVersion() == apiVersion })
	if i < 0 {
		return Kind{}, false
	}
	return c[i], true
}

// Filter returns the kinds that keep accepts.
func (c Catalog) Filter(keep func(Kind) bool) Catalog {
	return slices.DeleteFunc(slices.Clone(c), func(k Kind) bool { return !keep(k) })
}

// SuggestKind returns the known kind that name probably means, or "".
func (c Catalog) SuggestKind(name string) string {
	var names []string
	for _, k := range c {
		names = append(names, k.Name)
	}
	return api.Nearest(name, names)
}

// IsCustomGroup reports whether a group can have kinds that the catalog lacks: it is
// a domain, and neither is nor resembles a group that the catalog has in full.
func (c Catalog) IsCustomGroup(group string) bool {
	if !strings.Contains(group, ".") || group == api.Group || schema.Builtin(group) {
		return false
	}
	return !slices.ContainsFunc(c, func(k Kind) bool { return resemblesGroup(group, k.Group) })
}

// resemblesGroup reports whether group looks like a misspelling of known, also in its
// top-level domain or by a missing or extra .k8s.io.
func resemblesGroup(group, known string) bool {
	const suffix = ".k8s.io"
	if group == cmp.Or(known, "core")+suffix || group+suffix == known || typo.Resembles(group, known) {
		return true
	}
	top, knownTop := path.Ext(group), path.Ext(known)
	return top != knownTop && knownTop != "" && strings.TrimSuffix(group, top) == strings.TrimSuffix(known, knownTop) &&
		api.Nearest(top, []string{knownTop}) != ""
}

// CheckGroup returns a problem if no version of an apiVersion's group can exist. A policy
// may well name a version that Kubernetes has removed.
func (c Catalog) CheckGroup(apiVersion string) *api.Problem {
	group, version := path.Split(apiVersion)
	group = strings.TrimSuffix(group, "/")
	if strings.HasPrefix(version, "v") && (schema.Builtin(group) || slices.ContainsFunc(c, func(k Kind) bool { return k.Group == group })) {
		return nil
	}
	return c.checkAPIVersion(apiVersion, "")
}

// checkAPIVersion explains why the catalog has no kind of an apiVersion. An empty
// name means any kind.
func (c Catalog) checkAPIVersion(apiVersion, name string) *api.Problem {
	named := c.Filter(func(k Kind) bool { return name == "" || k.Name == name })
	if slices.ContainsFunc(named, func(k Kind) bool { return k.APIVersion() == apiVersion }) {
		return nil
	}
	if _, removed := schema.Lookup(apiVersion, name); removed {
		return nil
	}
	group := strings.TrimSuffix(path.Dir(apiVersion), ".")
	if c.IsCustomGroup(group) && !slices.ContainsFunc(named, func(k Kind) bool { return k.Group == group && name != "" }) {
		return nil
	}
	p := &api.Problem{Message: fmt.Sprintf("unknown apiVersion %q", apiVersion), Hint: "write GROUP/VERSION, or v1 for the core group"}
	if name != "" {
		p.Message = fmt.Sprintf("%s has no kind %s", apiVersion, name)
		if len(named) > 0 {
			p.Hint = api.UseVersion(named[0].APIVersion())
		} else if near := c.SuggestKind(name); near != "" {
			p.Hint = api.DidYouMean(near)
		}
	}
	return p
}
