package isolate

import (
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/render"
)

// inventory says what the whole environment has, including what a selection leaves out.
// A name in it must never lead from the copy to the environment.
type inventory struct {
	copy, source string
	namespaces   map[string]bool
	// names has keys without a kind, and services those of Services and instances.
	names, services map[object.Key]bool
	// offeredClasses are those of the Offers.
	offeredClasses map[string]bool
}

func buildInventory(documents []render.Document, o Options) *inventory {
	v := &inventory{
		copy: o.Namespace, source: o.Source, namespaces: map[string]bool{o.Source: true},
		names: map[object.Key]bool{}, services: map[object.Key]bool{}, offeredClasses: map[string]bool{},
	}
	for _, d := range documents {
		k := d.Object.Key()
		if k.Namespace == "" {
			continue
		}

		v.namespaces[k.Namespace] = true
		v.names[v.locate(k.Namespace, k.Name)] = true
		for _, name := range listServices(d.Object) {
			v.names[v.locate(k.Namespace, name)] = true
			v.services[v.locate(k.Namespace, name)] = true
		}
		if api.OfferKind.Is(d.Object) {
			v.offeredClasses[reference.Node{Value: d.Object.Tree()}.Text("spec.class")] = true
		}
	}
	return v
}

// listServices returns the Services that exist because of a document.
func listServices(o object.Object) []string {
	if api.Service.Is(o) || api.ServiceInstanceKind.Is(o) {
		return []string{o.Name()}
	}

	d := render.DecodeDependency(o)
	switch {
	case d == nil:
		return reference.ListMadeServices(o.Key())
	case isProvisioned(d):
		return []string{d.TargetService().Name}
	}
	return nil
}

// isProvisioned reports whether Writ or an operator creates the Dependency's target.
func isProvisioned(d *api.Dependency) bool {
	isOperated := d.Spec.Binding != nil && d.Spec.Binding.Operator != nil && d.TargetService() != nil
	return isOperated || d.Spec.Target.Provisions()
}

func (v *inventory) locate(namespace, name string) object.Key {
	if namespace == v.copy {
		namespace = v.source
	}
	return object.Key{Namespace: namespace, Name: name}
}

func (v *inventory) hasNamespace(namespace string) bool { return v.namespaces[namespace] }

func (v *inventory) hasName(namespace, name string) bool { return v.names[v.locate(namespace, name)] }

func (v *inventory) hasService(namespace, name string) bool {
	return v.services[v.locate(namespace, name)]
}

// moveDocument replaces some namespaces by the copy's: the document's own, and those by which
// it names or selects objects of the environment.
func (x *deriver) moveDocument(it *item, isMoved func(namespace string) bool) {
	if metadata := it.root.Get("metadata"); isMoved(metadata.Text("namespace")) {
		metadata.SetText("namespace", x.Namespace)
	}
	if it.is(api.ConfigMap) || it.is(api.Secret) {
		return
	}

	it.root.VisitMaps(func(holder string, m reference.Node) {
		if isMoved(m.Text("namespace")) && x.namesOwnObject(it, holder, m) {
			m.SetText("namespace", x.Namespace)
		}

		if holder == "subjects" {
			m.ReplaceTexts("name", func(_, name string) string { return x.moveSubject(name, isMoved) })
		}

		if isMoved(m.Member(corev1.LabelMetadataName).Text("")) {
			m.SetText(corev1.LabelMetadataName, x.Namespace)
		}
		if m.Text("key") == corev1.LabelMetadataName {
			m.ReplaceTexts("values", x.replaceNamespace(isMoved))
		}
		if holder == "namespaceSelector" {
			m.ReplaceTexts("matchNames", x.replaceNamespace(isMoved))
		}
	})
}

// moveSubject handles the user and the group that stand for ServiceAccounts.
func (x *deriver) moveSubject(name string, isMoved func(string) bool) string {
	parts := strings.Split(name, ":")
	if strings.HasPrefix(name, "system:serviceaccount") && len(parts) > 2 && isMoved(parts[2]) {
		parts[2] = x.Namespace
	}
	return strings.Join(parts, ":")
}

func (x *deriver) replaceNamespace(isMoved func(string) bool) func(_, namespace string) string {
	return func(_, namespace string) string {
		if isMoved(namespace) {
			return x.Namespace
		}
		return namespace
	}
}

// namesOwnObject reports whether a map with a namespace refers to an object of the environment.
func (x *deriver) namesOwnObject(it *item, holder string, m reference.Node) bool {
	namespace, name := m.Text("namespace"), m.Text("name")
	switch {
	case holder == "subjects":
		return true
	case it.is(api.DependencyKind):
		return x.inventory.hasService(namespace, name)
	}
	return x.inventory.hasName(namespace, name)
}

// readNamespaceLabels returns those of the environment's Namespace, if that is a document.
func (x *deriver) readNamespaceLabels(b *render.Bundle) map[string]string {
	labels := map[string]string{}
	for _, name := range []string{x.Source, x.Namespace} {
		if d, ok := b.Find(api.Namespace.Key("", name)); ok {
			maps.Copy(labels, SelectNamespaceLabels(d.Object))
		}
	}
	return labels
}

// SelectNamespaceLabels returns the labels of the environment's namespace that a copy's needs too.
// Policies may grant access by the others.
func SelectNamespaceLabels(namespace object.Object) map[string]string {
	labels := map[string]string{}
	for name, value := range namespace.Meta().Labels {
		if name == api.LabelAccessMode || strings.HasPrefix(name, "pod-security.kubernetes.io/") {
			labels[name] = value
		}
	}
	return labels
}

// sharedKinds are the cluster-scoped kinds that namespaced objects rely on.
var sharedKinds = []string{
	api.Definition.Kind, api.ServiceClassKind.Kind, api.BlueprintKind.Kind, api.ClusterRole.Kind,
	api.StorageClass.Kind, api.PriorityClass.Kind, api.IngressClass.Kind, "RuntimeClass",
}

// dropUncopyable leaves out what would act outside of the copy's namespace. The documents of
// sharedKinds stay for validation; see SplitShared.
func (x *deriver) dropUncopyable() {
	x.items = slices.DeleteFunc(x.items, func(it *item) bool { return it.is(api.Namespace) })
	x.drop(func(it *item) string {
		switch {
		case it.key.Namespace == "" && slices.Contains(sharedKinds, it.key.Kind):
			return ""
		case it.key.Namespace == "":
			return reasonClusterScoped
		case isDeployer(it):
			return "they deploy to other namespaces"
		case reference.IsRoute(it.key) && !hasReplaceableHosts(it):
			return "Writ cannot give them hosts of their own"
		}
		return ""
	})
}

const reasonClusterScoped = "a copy has nothing outside its namespace"

func isDeployer(it *item) bool {
	isArgoCD := it.key.Group == "argoproj.io" && strings.HasPrefix(it.key.Kind, "Application")
	isFlux := it.key.Group == "kustomize.toolkit.fluxcd.io" || it.key.Group == "helm.toolkit.fluxcd.io"
	return isArgoCD || isFlux || it.is(api.SourceKind)
}

// adaptSettings keeps the callers' targets that the copy has.
func (x *deriver) adaptSettings(settings *render.Kubernetes) *render.Kubernetes {
	if settings == nil {
		return nil
	}

	adapted := *settings
	adapted.Callers = map[string]render.Caller{}
	for name, caller := range settings.Callers {
		targets := caller.To
		caller.To = nil
		for _, t := range targets {
			if x.hasCallerTarget(t) {
				t.Namespace = ""
				caller.To = append(caller.To, t)
			}
		}
		adapted.Callers[name] = caller
	}
	return &adapted
}

func (x *deriver) hasCallerTarget(t render.CallerTarget) bool {
	return slices.ContainsFunc(x.items, func(it *item) bool {
		if t.Namespace != "" && t.Namespace != x.findOriginal(it.key.Namespace) {
			return false
		}
		if t.Kind == "" {
			return slices.Contains(listServices(it.Object), t.Name)
		}
		return t.Kind == it.key.Kind && t.Name == it.key.Name
	})
}
