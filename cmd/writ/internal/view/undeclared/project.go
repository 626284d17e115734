package undeclared

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/lint"
)

// Project is one rendered environment, whose declarations need not be applied yet.
type Project struct {
	bundle  *render.Bundle
	release string
	// ownCallers are those in the section of writ.yaml that new ones go to.
	ownCallers map[string]render.Caller
	locate     func(diag.Position) diag.Position

	state    access.State
	declared map[object.Key][]access.Connection // by consumer
}

// NewProject indexes a release's documents. section has the settings of writ.yaml that
// suggestions extend, and may be nil. locate makes a position fit for printing.
func NewProject(b *render.Bundle, release string, section *render.Kubernetes, locate func(diag.Position) diag.Position) *Project {
	p := &Project{bundle: b, release: release, locate: locate, declared: map[object.Key][]access.Connection{}}
	if section != nil {
		p.ownCallers = section.Callers
	}

	var objects []object.Object
	for _, d := range b.Documents {
		objects = append(objects, d.Object)
	}
	p.state = access.NewObjects(objects)

	for _, d := range access.ListDependencies(p.state, "") {
		consumer := access.ConsumerKey(d)
		p.declared[consumer] = append(p.declared[consumer], listDeclared(d)...)
	}
	return p
}

// listDeclared returns what a Dependency asks for, whether or not it can be granted.
func listDeclared(d *api.Dependency) (list []access.Connection) {
	if external := d.Spec.Target.External; external != nil {
		ports := external.Ports
		if external.AllPorts {
			ports = []int32{0}
		}
		for _, port := range ports {
			list = append(list, access.Connection{External: cmp.Or(external.Host, external.CIDR), Port: port, Protocol: external.Protocol})
		}
	}

	service := d.Spec.Target.Service
	if service == nil {
		return list
	}
	key := api.Service.Key(cmp.Or(service.Namespace, d.Namespace), service.Name)
	for _, port := range service.Ports {
		list = append(list, access.Connection{Service: key, Declared: port})
	}
	if len(service.Ports) == 0 {
		list = append(list, access.Connection{Service: key})
	}
	return list
}

// has reports whether p, which may be nil, has a document.
func (p *Project) has(k object.Key) bool {
	if p == nil {
		return false
	}
	_, ok := p.state.Get(k)
	return ok
}

// declares reports whether a Dependency of p, which may be nil, covers a target.
func (p *Project) declares(consumer object.Key, t target, service *corev1.Service) bool {
	return p != nil && slices.ContainsFunc(p.declared[consumer], func(c access.Connection) bool { return t.isCoveredBy(c, service) })
}

// getSettings returns the zero value if p is nil or has none.
func (p *Project) getSettings() render.Kubernetes {
	if p == nil || p.bundle.Kubernetes == nil {
		return render.Kubernetes{}
	}
	return *p.bundle.Kubernetes
}

// listNamespaces returns those of the workloads.
func (p *Project) listNamespaces() (namespaces []string) {
	for _, d := range p.bundle.Documents {
		if access.IsWorkload(d.Object) {
			namespaces = append(namespaces, d.Object.Namespace())
		}
	}

	slices.Sort(namespaces)
	return slices.Compact(namespaces)
}

// completeReport names the suggestions, points them at the source, and adds the project's
// own consumers to the Offers that would hide a Service from them.
func (p *Project) completeReport(r *Report) {
	assignFreeNames(r.Dependencies, listKeys(slices.Collect(p.state.List(api.Group, api.DependencyKind.Kind, ""))))

	for i := range r.Dependencies {
		s := &r.Dependencies[i]
		if d, ok := p.bundle.Find(s.FindConsumer()); ok {
			s.Origin = p.locate(d.Origin.Field(".metadata.name")).String()
			s.isPlain = !lint.UsesLibrary(d)
		}
		s.Fix = s.describeDeclaration()
		p.admitOwnConsumer(r, s.Attempt, s.target.findService())
	}

	for _, d := range access.ListDependencies(p.state, "") {
		a := Attempt{Namespace: d.Namespace, Consumer: d.Spec.Consumer.Kind + "/" + d.Spec.Consumer.Name}
		for _, c := range listDeclared(d) {
			a.Target = c.Service.Namespace + "/" + c.Service.Name
			p.admitOwnConsumer(r, a, c.Service)
		}
	}
}

// admitOwnConsumer is needed only if the Service has an Offer, or gets one. Otherwise a
// release may use its own Services in any namespace.
func (p *Project) admitOwnConsumer(r *Report, a Attempt, service object.Key) {
	if service.Namespace == a.Namespace || !p.has(service) {
		return
	}

	_, name, _ := strings.Cut(a.Consumer, "/")
	offer := access.FindOffer(p.state, service.Namespace, service.Name)
	isHidden := offer != nil && !access.IsVisible(offer, a.Namespace, name)
	if isHidden || offer == nil && r.findOffer(service) != nil {
		r.addOffer(Offer{Attempt: a, Service: service, Exists: offer != nil})
	}
}
