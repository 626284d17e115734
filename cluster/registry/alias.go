package registry

import (
	"slices"

	eventsv1 "k8s.io/api/events/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/writ-dev/writ/cluster/admission"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Alias is a kind in a form beside the one in which it is stored: in another
// version, or in another group.
type Alias struct {
	api.Kind
	Stored api.Kind
	// names are those of fields, by what they are in the stored form.
	names map[string]string
	// toStored and fromStored convert forms that differ in more than names.
	toStored, fromStored func(map[string]any)
}

// EventAlias is what newer programs write of the same Events.
var EventAlias = &Alias{
	Kind: api.Kind{Group: eventsv1.GroupName, Version: "v1", Kind: "Event", Resource: "events", Singular: "event", ShortNames: []string{"ev"},
		Namespaced: true, New: func() runtime.Object { return new(eventsv1.Event) }},
	Stored: api.EventKind,
	names: map[string]string{
		"involvedObject": "regarding", "message": "note", "reportingComponent": "reportingController", "source": "deprecatedSource",
		"firstTimestamp": "deprecatedFirstTimestamp", "lastTimestamp": "deprecatedLastTimestamp", "count": "deprecatedCount",
	},
}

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
	for stored, name := range a.names {
		rename(tree, stored, name)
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
	for stored, name := range a.names {
		rename(tree, name, stored)
	}
	if tree["apiVersion"] == a.APIVersion() {
		tree["apiVersion"] = a.Stored.APIVersion()
		if a.toStored != nil {
			a.toStored(tree)
		}
	}
}

func rename(tree map[string]any, from, to string) {
	if e, ok := tree[from]; ok {
		delete(tree, from)
		tree[to] = e
	}
}
