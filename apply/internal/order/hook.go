package order

import (
	"slices"

	"github.com/writ-dev/writ/apply/internal/hook"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

// Preparation is what meets the needs of the hooks that run before an apply.
type Preparation struct {
	// Objects are written first, and Providers must then become ready.
	Objects, Providers []object.Key
}

// prepareHooks moves what the hooks need before them. All other changes wait, because a hook
// such as a migration must precede the new version.
func prepareHooks(g *graph) Preparation {
	if len(g.hooks) == 0 {
		return Preparation{}
	}

	p := &preparer{graph: g, isVisited: map[*node]bool{}}
	for _, n := range g.nodes {
		// A generated policy isolates the pods that it selects, so the new policies go together.
		isRule := n.isCreated() && (lower.IsPolicy(n.Desired) || n.is(api.Namespace))
		if !n.Desired.IsZero() && (isRule || isPrerequisite(n.Desired)) {
			p.add(n)
		}
	}
	for _, h := range g.hooks {
		p.addNeeds(h)
	}

	return Preparation{Objects: listKeys(g.nodes, func(n *node) bool { return n.isPrepared }), Providers: p.providers}
}

func isPrerequisite(doc object.Object) bool {
	spec, _ := hook.Parse(doc) // the planner has validated it
	return spec.Prerequisite
}

// preparer collects the needs of the hooks, and the needs of their providers in turn.
type preparer struct {
	*graph
	isVisited map[*node]bool
	providers []object.Key
}

func (p *preparer) add(n *node) {
	if n == nil || n.Desired.IsZero() || p.isVisited[n] {
		return
	}
	p.isVisited[n] = true
	n.isPrepared = n.IsWritten && !n.IsProvisioned

	if replacesPods(n) {
		p.await(n.Key)
		p.addNeeds(n)
	}
}

func (p *preparer) await(k object.Key) {
	if !slices.Contains(p.providers, k) {
		p.providers = append(p.providers, k)
	}
}

func (p *preparer) addNeeds(consumer *node) {
	for _, r := range reference.List(consumer.Desired, reference.Pod) {
		if n := p.byKey[r.Target]; n != nil && (n.isCreated() || isConfig(n) && n.changesValuesOf(consumer.Desired)) {
			p.add(n)
		}
	}
	for _, n := range consumer.attached {
		if FindConsumer(n.Desired) == consumer.Key || n.isUnbound {
			p.addAttached(n)
		}
	}
	for _, doc := range p.Declarations {
		if FindConsumer(doc) == consumer.Key {
			p.addBinding(doc)
		}
	}

	for _, c := range consumer.nextCalls {
		if s := p.services[c.service]; s != nil {
			p.addService(s, c)
		}
	}
}

// addAttached adds a Dependency, or an object that one was compiled to.
func (p *preparer) addAttached(n *node) {
	if n.isUnbound {
		n.isPrepared = true
		return
	}

	p.add(n)
	p.addBinding(n.Desired)
}

// addBinding adds the instance or the login that a Dependency or its binding's Secret leads to.
func (p *preparer) addBinding(o object.Object) {
	login := lower.ReadLogin(o).Secret
	d := decode[api.Dependency](api.DependencyKind, o)
	if d != nil && d.Spec.Binding != nil {
		login = d.Spec.Binding.Secret
	}

	// The running pods that read it too get its new values early, as a changed password asks for.
	if login != "" {
		p.add(p.byKey[api.Secret.Key(o.Namespace(), login)])
	}
	if lower.IsBinding(o) || d != nil && d.Spec.NameClass() != "" {
		p.addClasses()
	}
	if d != nil && d.Spec.Target.Provisions() && !p.IsKubernetes {
		p.addInstance(o)
	}
}

// addClasses adds the new classes and, on Kubernetes, the new instances and logins. An
// instance may depend on any other.
func (p *preparer) addClasses() {
	for _, n := range p.nodes {
		if n.Desired.IsZero() {
			continue
		}

		isClass := n.is(api.ServiceClassKind) || n.is(api.BlueprintKind) || n.is(api.StorageClass)
		addsLogins := n.IsWritten && !n.Live.IsZero() && lower.OnlyAddsLogins(n.Live, n.Desired)
		if n.isNew() && (isClass || lower.IsOfInstance(n.Desired)) || addsLogins {
			p.add(n)
		}
	}
}

// addInstance adds all that changes the instance of a Dependency on Writ's cluster: its
// declarations and its class. A migration may need the new storage or extension.
func (p *preparer) addInstance(dependency object.Object) {
	d := decode[api.Dependency](api.DependencyKind, dependency)
	for _, o := range d.Status.Provisioned {
		if k := o.Key(d.Namespace); replacesPods(&node{Key: k}) {
			p.await(k)
		}
	}

	p.add(p.byKey[access.InstanceKey(d)])
	class := p.byKey[api.ServiceClassKind.Key("", d.Spec.Target.Class)]
	if class == nil {
		return
	}

	p.add(class)
	if typed := decode[api.ServiceClass](api.ServiceClassKind, class.Desired); typed != nil {
		p.add(p.byKey[api.BlueprintKind.Key("", typed.Spec.Blueprint)])
	}
}

// addService adds what lets a Service answer a call. Its providers change first only if the call
// gets no answer now, or if they are an instance.
func (p *preparer) addService(s *service, c call) {
	if s.final == nil {
		return
	}
	s.isForHooks = s.isForHooks || s.widensPorts

	isMet := p.isMet(c)
	if s.live == nil || !s.isDelayed && (!isMet || len(p.listReady(s.live)) == 0) {
		p.add(s.node)
		p.add(s.offer)
	}

	// As with Helm, a chart's hook precedes its workloads. Its address may only be a shared setting.
	if c.rule != nil && readImplied(c.rule.Desired) != "" && slices.Contains(p.hooks, c.caller) {
		return
	}

	for _, provider := range p.listProviders(s.final) {
		// An earlier attempt may have made a new provider ready before what it calls.
		if !isMet || lower.IsOfInstance(provider.Desired) || (provider.isNew() && !provider.isCreated()) {
			p.addProvider(provider)
		}
	}
	if s.offer != nil && s.offer.isPrepared {
		if subject := p.byKey[findSubject(s.offer.Desired)]; subject != nil && subject.isCreated() {
			p.add(subject)
		}
	}
}

// addProvider adds a workload and, if it is of an instance, the other objects of that.
func (p *preparer) addProvider(provider *node) {
	instance := provider.Desired.Meta().Annotations[api.AnnotationInstance]
	for _, n := range p.nodes {
		isPart := instance != "" && n.Key.Namespace == provider.Key.Namespace && !n.Desired.IsZero() && n.Desired.Meta().Annotations[api.AnnotationInstance] == instance
		if isPart && !lower.IsLogins(n.Desired) {
			p.add(n)
		}
	}
	p.add(provider)
}
