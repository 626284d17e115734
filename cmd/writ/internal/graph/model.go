package graph

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Model is the whole graph, with the state that explains it.
type Model struct {
	state   access.State
	options access.Options
	outlook *access.Outlook
	// cluster is nil for documents.
	cluster *snapshot

	workloads map[string][]object.Object // by namespace
	owners    map[string]Node            // by pod UID
	nodes     map[string]Node
	edges     []Edge
	// implicit is access without a Dependency: to one's own Service, or in observe mode.
	implicit []access.Edge
	notes    []string
}

func (m *Model) build(objects []object.Object) {
	m.state = access.NewObjects(objects)
	m.outlook = access.NewOutlook(m.state)
	m.workloads, m.owners, m.nodes = map[string][]object.Object{}, map[string]Node{}, map[string]Node{}
	for _, k := range api.Workloads {
		for o := range m.state.List(k.Group, k.Kind, "") {
			w, ok := access.WorkloadOf(m.state, o)
			if !ok {
				continue
			}
			n := newNode(o.Namespace(), w.Kind, w.Name)
			m.owners[o.Meta().UID] = n
			if w.Kind == o.Kind() {
				m.addNode(n)
				m.workloads[n.Namespace] = append(m.workloads[n.Namespace], o)
			}
		}
	}
	for _, e := range m.options.Resolve(m.state, "").Edges {
		if e.Dependency.IsZero() {
			m.implicit = append(m.implicit, e)
		} else {
			m.edges = append(m.edges, m.expandDependency(e)...)
		}
	}
	for o := range m.state.List(api.Group, api.OfferKind.Kind, "") {
		m.addOffer(access.FindOffer(m.state, o.Namespace(), o.Name()))
	}
}

func (m *Model) addNode(n Node) (id string) {
	if _, ok := m.nodes[n.ID]; !ok {
		m.nodes[n.ID] = n
	}
	return n.ID
}

// addOffer records an Offer's class, and the consumers that only its status reveals.
func (m *Model) addOffer(offer *api.Offer) {
	service := offer.Namespace + "/" + offer.Name
	for _, n := range m.listBackends(service) {
		if n.Class = offer.Spec.Class; n.Class != "" {
			m.nodes[n.ID] = n
		}
		for _, c := range offer.Status.Consumers {
			namespace, workload, _ := strings.Cut(c.Workload, "/")
			if m.cluster.canList(api.DependencyKind, namespace) {
				continue
			}
			m.edges = append(m.edges, Edge{
				From: m.addNode(newWorkload(namespace, workload)), To: m.addNode(n), Service: service,
				Verdict: classifyStatus(c.Phase, ""), Phase: c.Phase, Reason: "Offer " + service + " lists this consumer as " + c.Phase,
			})
		}
	}
}

func (m *Model) findService(service string) *corev1.Service {
	namespace, name, _ := strings.Cut(service, "/")
	return access.Find[corev1.Service](m.state, api.Service.Key(namespace, name))
}

// listSelected returns the workloads whose pod templates a Service selects.
func (m *Model) listSelected(service string) (selected []object.Object) {
	s := m.findService(service)
	if s == nil || len(s.Spec.Selector) == 0 {
		return nil
	}
	selector := labels.SelectorFromSet(s.Spec.Selector)
	for _, w := range m.workloads[s.Namespace] {
		if t, _ := api.PodTemplate(w); t != nil && selector.Matches(labels.Set(t.Labels)) {
			selected = append(selected, w)
		}
	}
	return selected
}

// listBackends returns the workloads behind a Service, including those of the
// ports' endpoints. If there are none, it returns the Service.
func (m *Model) listBackends(service string, ports ...api.GrantPort) (backends []Node) {
	namespace, name, _ := strings.Cut(service, "/")
	offer := access.FindOffer(m.state, namespace, name)
	for _, w := range m.listSelected(service) {
		if m.cluster.canList(api.OfferKind, namespace) && access.IsBackend(m.state, offer, w) {
			backends = append(backends, newNode(namespace, w.Kind(), w.Name()))
		}
	}
	for _, p := range ports {
		for _, end := range slices.Concat(p.Endpoints, p.NotReady) {
			if n, ok := m.owners[end.PodUID]; ok && !slices.Contains(backends, n) {
				backends = append(backends, n)
			}
		}
	}
	if len(backends) == 0 {
		return []Node{newNode(namespace, api.Service.Kind, name)}
	}
	return backends
}
