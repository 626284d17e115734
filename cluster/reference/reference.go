// Package reference has the table of fields in which one object names another. Checks
// and the planner both read it. It never decides whether a target exists.
package reference

import (
	"cmp"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/object"
)

// Use is a set of flags that say what a reference is for.
type Use uint

const (
	// Pod marks a reference in a pod spec.
	Pod Use = 1 << iota
	// Environment marks a source of environment variables.
	Environment
	// Published marks a Service whose port the planner opens to all sources, for an
	// ingress controller or the API server.
	Published
	// Scale marks a workload whose replicas the referrer sets.
	Scale
	// Subject marks the subject of a binding.
	Subject
	// Role marks the role of a binding.
	Role
	// Credential marks a Secret that is commonly installed with the cluster.
	Credential
	// Build marks an input of a Flux build.
	Build
	// TargetPort says that a port number is that of the pods, not of the Service.
	TargetPort
	// Values marks a reference in a chart's values, which is one only by convention.
	Values
)

// Reference is one occurrence of an object's name.
type Reference struct {
	// Target has no namespace if it is cluster-scoped, or if neither the reference nor
	// the referrer has one.
	Target object.Key
	// Path is the field that has the name.
	Path string
	// Keys are the keys that are read from a ConfigMap or Secret.
	Keys []Node
	// Port is the name or number of a Service's port or of a Gateway's listener, or "".
	Port, PortPath string
	// Optional is set if the referrer works without the target.
	Optional bool
	Use      Use
}

// Is reports whether r has any of the given uses.
func (r Reference) Is(use Use) bool { return r.Use&use != 0 }

// List returns the references of an object that have any of the given uses.
func List(o object.Object, use Use) []Reference {
	if o.IsZero() || !mayHave(o.Key(), use) {
		return nil
	}
	all := ListInTree(o.Key(), Node{Value: o.Tree()})
	return slices.DeleteFunc(all, func(r Reference) bool { return !r.Is(use) })
}

// mayHave saves decoding the objects of other kinds.
func mayHave(k object.Key, use Use) bool {
	if _, hasPods := FindPodTemplate(k); hasPods && use&(Pod|Environment|Credential) != 0 {
		return true
	}
	return slices.ContainsFunc(listFields(k), func(f field) bool { return f.use&use != 0 })
}

func listFields(k object.Key) []field {
	byKind := indexTable()
	return slices.Concat(byKind[FormatKind(k)], byKind["*."+k.Group], byKind["*"])
}

// ListInTree returns all references of a decoded object. Targets may repeat.
func ListInTree(k object.Key, root Node) []Reference {
	found := appendReferences(nil, k.Namespace, root, listFields(k)...)
	path, hasPods := FindPodTemplate(k)
	if !hasPods {
		return found
	}

	spec := root.Get(path).Get("spec")
	found = appendReferences(found, k.Namespace, spec, podFields...)
	for _, container := range ListContainers(spec) {
		found = appendReferences(found, k.Namespace, container, containerFields...)
	}
	return found
}

// ListInValues returns the references in the values of a chart that is installed in namespace.
func ListInValues(namespace string, values Node) []Reference {
	if _, isMap := values.Value.(map[string]any); !isMap || values.lookUp("enabled") == false {
		return nil
	}

	found := appendReferences(nil, namespace, values, valueFields...)
	if volume, ok := valueVolumes[values.Text("type")]; ok {
		if values.Has("items") {
			volume.keys = "items.key"
		}
		found = appendReferences(found, namespace, values, volume)
	}
	for i := range found {
		found[i].Use = Values
	}

	for _, child := range values.Find("*") {
		found = append(found, ListInValues(namespace, child)...)
	}
	return found
}

// FindPodTemplate returns the dotted path of a kind's pod template, which is "" for a Pod.
func FindPodTemplate(k object.Key) (path string, ok bool) {
	path, ok = podTemplates[FormatKind(k)]
	return path, ok
}

// ListContainers returns the init containers and containers of a pod spec.
func ListContainers(spec Node) []Node {
	return append(spec.Find("initContainers"), spec.Find("containers")...)
}

// FormatKind returns KIND.GROUP, or KIND for the core group.
func FormatKind(k object.Key) string {
	if k.Group == "" {
		return k.Kind
	}
	return k.Kind + "." + k.Group
}

// IsClusterScoped reports whether a kind that references lead to has no namespace.
func IsClusterScoped(kind string) bool {
	return kind != "Cluster" && strings.HasPrefix(kind, "Cluster") || slices.Contains(clusterScoped, kind)
}

func appendReferences(found []Reference, namespace string, start Node, fields ...field) []Reference {
	for _, f := range fields {
		for _, holder := range start.Find(f.path) {
			if r, ok := f.read(namespace, holder); ok {
				found = append(found, r)
			}
		}
	}
	return found
}

func (f field) read(namespace string, holder Node) (Reference, bool) {
	name := holder.Get(cmp.Or(f.name, "name"))
	if strings.Contains(f.name, "/") { // an annotation, whose dots are no steps
		name = holder.Member(f.name)
	}
	if name.Text("") == "" {
		return Reference{}, false
	}

	r := Reference{Target: f.readKind(holder), Path: name.Path, Use: f.use, Optional: f.isOptional || holder.IsTrue("optional")}
	if r.Is(Subject) && r.Target.Kind != account {
		return Reference{}, false // users and groups are no objects
	}

	r.Target.Name = name.Text("")
	if before, after, found := strings.Cut(r.Target.Name, "/"); found && f.isQualified {
		namespace = before
		r.Target.Name = after
	}
	if f.namespace != "" {
		namespace = cmp.Or(holder.Text(f.namespace), namespace)
	}
	if !IsClusterScoped(r.Target.Kind) {
		r.Target.Namespace = namespace
	}

	for path := range strings.FieldsSeq(f.keys) {
		r.Keys = append(r.Keys, holder.Find(path)...)
	}
	if f.port != "" {
		port := holder.Get(f.port)
		r.Port = cmp.Or(port.Text(""), port.Text("name"), port.Text("number"))
		r.PortPath = port.Path
	}
	return r, true
}

func (f field) readKind(holder Node) object.Key {
	kind, group, _ := strings.Cut(f.target, ".")
	if !f.isTyped {
		return object.Key{Group: group, Kind: kind}
	}

	kind = cmp.Or(holder.Text("kind"), kind)
	if kind == service || holder.Text("apiVersion") == "v1" {
		group = ""
	}
	if written, _, ok := strings.Cut(holder.Text("apiVersion"), "/"); ok {
		group = written
	}
	return object.Key{Group: cmp.Or(holder.Text("group"), holder.Text("apiGroup"), group), Kind: kind}
}
