package subset

import (
	"cmp"
	"slices"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/render"
)

// edges lead from objects to others. Neither end has to be among the documents.
type edges map[object.Key][]object.Key

func (e edges) add(from object.Key, to ...object.Key) { e[from] = append(e[from], to...) }

// graph says what each workload of some documents consists of, and which others it uses.
type graph struct {
	documents []render.Document
	workloads []object.Key
	// parts lead from an object to those that it cannot do without or that describe it,
	// but never to a workload.
	parts edges
	// uses lead from a Dependency or a Workflow to workloads and their Services.
	uses edges
	// instances lead from a workload to the Services of its provisioned instances.
	instances edges

	state   *access.Objects
	outlook *access.Outlook
	// podLabels are those of each workload's pods.
	podLabels map[object.Key]labels.Set
}

func isWorkload(k object.Key) bool {
	_, hasPods := reference.FindPodTemplate(k)
	return hasPods || k == api.WorkflowKind.Key(k.Namespace, k.Name)
}

func buildGraph(documents []render.Document) *graph {
	g := &graph{documents: documents, parts: edges{}, uses: edges{}, instances: edges{}, podLabels: map[object.Key]labels.Set{}}
	objects := make([]object.Object, len(documents))
	roots := make([]reference.Node, len(documents))
	for i, d := range documents {
		objects[i] = d.Object
		roots[i] = reference.Node{Value: d.Object.Tree()}
		if isWorkload(d.Object.Key()) {
			g.addWorkload(d.Object.Key(), roots[i])
		}
	}

	g.state = access.NewObjects(objects)
	g.outlook = access.NewOutlook(g.state)
	for i, o := range objects {
		g.addReferences(o, roots[i])
		g.addSelection(o.Key(), roots[i])
		g.addDeclaration(o.Key(), roots[i])
	}

	dependencies := access.ListDependencies(g.state, "")
	for _, d := range dependencies {
		if d.Spec.Target.Provisions() {
			g.instances.add(access.ConsumerKey(d), api.Service.Key(d.Namespace, d.TargetService().Name))
		}
	}
	for _, d := range dependencies {
		g.addDependency(d)
	}
	return g
}

func (g *graph) addWorkload(k object.Key, root reference.Node) {
	g.workloads = append(g.workloads, k)
	if path, hasPods := reference.FindPodTemplate(k); hasPods {
		g.podLabels[k] = readLabels(root.Get(path).Get("metadata.labels"))
	}
}

func readLabels(n reference.Node) labels.Set { return n.TextMap() }

// addReferences makes what a document names a part of it. An autoscaler, a binding or a
// route is instead a part of what it names.
func (g *graph) addReferences(o object.Object, root reference.Node) {
	k := o.Key()
	for _, backend := range reference.ListRouteBackends(o) {
		g.parts.add(backend.Target, k)
	}

	for _, r := range reference.ListInTree(k, root) {
		isService := r.Target == api.Service.Key(r.Target.Namespace, r.Target.Name)
		switch {
		case isWorkload(r.Target), r.Is(reference.Subject), isService && !isWorkload(k):
			g.parts.add(r.Target, k)
		default:
			g.parts.add(k, r.Target)
		}
	}

	for _, name := range reference.ListMadeSecrets(k, root) {
		g.parts.add(api.Secret.Key(k.Namespace, name), k)
	}
}

// addSelection makes a document a part of what it selects by labels.
func (g *graph) addSelection(k object.Key, root reference.Node) {
	selector, selects := reference.FindSelector(k)
	if k == api.NetworkPolicy.Key(k.Namespace, k.Name) {
		selector = reference.Selector{Labels: "spec.podSelector.matchLabels"}
		selects = true
	}
	wanted := readLabels(root.Get(selector.Labels))
	if !selects || len(wanted) == 0 {
		return
	}

	matcher := wanted.AsSelectorPreValidated()
	if selector.OfServices {
		for service := range g.state.List("", api.Service.Kind, k.Namespace) {
			if matcher.Matches(labels.Set(service.Meta().Labels)) {
				g.parts.add(service.Key(), k)
			}
		}
		return
	}

	for _, w := range g.listSelected(k, matcher) {
		g.parts.add(w, k)
	}
}

func (g *graph) listSelected(k object.Key, matcher labels.Selector) []object.Key {
	if k == api.Service.Key(k.Namespace, k.Name) {
		if backends := g.outlook.ListBackends(k); len(backends) > 0 {
			return backends
		}
	}

	return slices.DeleteFunc(slices.Clone(g.workloads), func(w object.Key) bool {
		return w.Namespace != k.Namespace || g.podLabels[w] == nil || !matcher.Matches(g.podLabels[w])
	})
}

// addDeclaration handles Writ's kinds, except for the targets of Dependencies.
func (g *graph) addDeclaration(k object.Key, root reference.Node) {
	if k.Group != api.Group {
		return
	}

	g.parts.add(k, reference.ListClasses(k, root)...)
	switch k.Kind {
	case api.OfferKind.Kind:
		g.parts.add(api.Service.Key(k.Namespace, k.Name), k)
	case api.MonitorKind.Kind:
		g.parts.add(findWorkloadKey(k.Namespace, root.Get("spec.workload")), k)
	case api.WorkflowKind.Kind:
		for _, name := range root.Texts("spec.steps.*.cronJob") {
			g.uses.add(k, api.CronJob.Key(k.Namespace, name))
		}
	}
}

func findWorkloadKey(namespace string, n reference.Node) object.Key {
	for _, kind := range api.Workloads {
		if kind.Kind == n.Text("kind") {
			return kind.Key(namespace, n.Text("name"))
		}
	}
	return object.Key{}
}

func (g *graph) addDependency(d *api.Dependency) {
	k := api.DependencyKind.Key(d.Namespace, d.Name)
	g.parts.add(access.ConsumerKey(d), k)
	if d.Spec.Target.Provisions() {
		g.parts.add(k, access.InstanceKey(d))
	}
	if d.Spec.Binding != nil {
		g.addBinding(d)
	}

	for _, service := range g.listTargets(d) {
		g.uses.add(k, service)
		g.uses.add(k, g.listProviders(service)...)
	}
}

func (g *graph) addBinding(d *api.Dependency) {
	k := api.DependencyKind.Key(d.Namespace, d.Name)
	binding := d.Spec.Binding
	g.parts.add(k, api.Secret.Key(d.Namespace, binding.Secret))
	if binding.Operator == nil {
		return
	}

	for _, resource := range binding.Operator.Resources {
		g.parts.add(k, resource.Key(d.Namespace))
		g.instances.add(access.ConsumerKey(d), resource.Key(d.Namespace))
	}
}

// listTargets returns the Services that a Dependency may lead to, except its own instance.
func (g *graph) listTargets(d *api.Dependency) (services []object.Key) {
	isProvisioned := d.Spec.Target.Provisions() || d.Spec.Binding != nil && d.Spec.Binding.Operator != nil
	if isProvisioned {
		return nil
	}

	if target := d.TargetService(); target != nil {
		named := api.Service.Key(cmp.Or(target.Namespace, d.Namespace), target.Name)
		return slices.Compact([]object.Key{named, access.FindDestination(g.state, d).Key})
	}

	if d.Spec.Target.Instance == api.InstanceAny {
		for _, offer := range access.ListCandidates(g.state, d) {
			services = append(services, api.Service.Key(offer.Namespace, offer.Name))
		}
	}
	return services
}

// listProviders returns the workloads behind a Service, or those for which it is provisioned.
func (g *graph) listProviders(service object.Key) []object.Key {
	if o, ok := g.state.Get(service); ok {
		selector := readLabels(reference.Node{Value: o.Tree()}.Get("spec.selector"))
		if len(selector) == 0 {
			return nil
		}
		return g.listSelected(service, selector.AsSelectorPreValidated())
	}

	return slices.DeleteFunc(slices.Clone(g.workloads), func(w object.Key) bool {
		return !slices.Contains(g.instances[w], service)
	})
}

// collect adds to set what can be reached from starts.
func collect(set map[object.Key]bool, starts []object.Key, along ...edges) {
	for _, k := range starts {
		if set[k] {
			continue
		}

		set[k] = true
		for _, e := range along {
			collect(set, e[k], along...)
		}
	}
}
