package registry

import (
	"slices"

	"github.com/writ-dev/writ/cluster/admission"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Alias is a kind in a form beside the one in which it is stored: in another
// version, or in another group.
type Alias struct {
	api.Kind
	Stored api.Kind
	// toStored and fromStored convert forms that differ in more than apiVersion.
	toStored, fromStored func(map[string]any)
}

// EventAlias is what newer programs write of the same Events.
var EventAlias = &Alias{Kind: admission.EventsV1, Stored: api.EventKind, toStored: admission.ConvertEventToCore, fromStored: admission.ConvertEventFromCore}

// Aliases are the other forms in which built-in kinds are served.
var Aliases = []*Alias{
	EventAlias,
	{Kind: admission.AutoscalerV1, Stored: api.Autoscaler, toStored: admission.ConvertAutoscalerToV2, fromStored: admission.ConvertAutoscalerToV1},
}

// Serve finds the kind of a resource as it is stored, and the alias by which it
// was asked for; nil when that is the stored form.
func (r *Registry) Serve(group, version, resource string) (api.Kind, *Alias, bool) {
	for _, a := range Aliases {
		if group == a.Group && version == a.Version && resource == a.Resource {
			return a.Stored, a, true
		}
	}
	k, ok := r.ByResource(group, resource)
	if !ok || !k.Custom {
		return k, nil, ok && k.Version == version
	}
	c, ok := r.Customs().Lookup(k.Group, k.Kind)
	if !ok || !slices.Contains(c.Versions, version) {
		return k, nil, false
	}
	if version == k.Version {
		return k, nil, true
	}
	return k, &Alias{Kind: c.In(version), Stored: k}, true
}

// Out returns a stored object in this form.
func (a *Alias) Out(o object.Object) object.Object {
	tree := o.Tree()
	if a.fromStored != nil {
		a.fromStored(tree)
	}
	tree["apiVersion"] = a.APIVersion()
	n, err := object.FromTree(tree)
	if err != nil {
		return o // It was an object, and is one.
	}
	return n
}

// In changes the tree of an object from this form to the stored one.
func (a *Alias) In(tree map[string]any) {
	named := tree["apiVersion"] == a.APIVersion()
	// Events only rename fields, which also works on a part of a document.
	if a.toStored != nil && (named || a == EventAlias) {
		a.toStored(tree)
	}
	if named {
		tree["apiVersion"] = a.Stored.APIVersion()
	}
}
