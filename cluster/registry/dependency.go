package registry

import (
	"bytes"
	"cmp"
	"fmt"
	"iter"
	"reflect"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// view is the state that a tx would leave; it satisfies access.State.
type view struct{ t *tx }

// Get returns an object as it will be.
func (v view) Get(k object.Key) (object.Object, bool) { return v.t.get(k) }

// List yields objects as they will be, sorted by namespace and name.
func (v view) List(group, kind, namespace string) iter.Seq[object.Object] {
	if len(v.t.orderByKind[groupKind{group, kind}]) == 0 {
		return v.t.snap.List(group, kind, namespace)
	}
	return slices.Values(slices.SortedFunc(v.t.each(group, kind, namespace), compareNames))
}

// Find returns the objects that will match a term, sorted by namespace and name.
func (v view) Find(k api.Kind, namespace string, term object.Term) []object.Object {
	found := v.t.find(k, namespace, term)
	slices.SortFunc(found, compareNames)
	return found
}

func compareNames(a, b object.Object) int {
	return cmp.Or(cmp.Compare(a.Namespace(), b.Namespace()), cmp.Compare(a.Name(), b.Name()))
}

// Lookup finds a kind that is served.
func (v view) Lookup(group, kind string) (api.Kind, bool) { return v.t.lookup(group, kind) }

// WorkloadOf tells for which workload a pod acts: whose dependencies are its own.
func (r *Registry) WorkloadOf(pod object.Key) (access.Workload, bool) {
	s := r.o.Store.View()
	o, ok := s.Get(pod)
	if !ok {
		return access.Workload{}, false
	}
	return access.WorkloadOf(s, o)
}

// dependency applies the rules that need to see other objects to a Dependency
// that is new or asks for something else than before. Run it when everything
// of the transaction is staged.
func (t *tx) dependency(o outcome) error {
	if o.removed && o.key == api.ServiceClassKind.Key("", o.key.Name) {
		return t.requireUnusedClass(o.key)
	}
	if d := access.ReadDeclaration(t.asks(o, api.ServiceInstanceKind)); d != nil {
		return t.authorizeImage(d)
	}
	next := t.asks(o, api.DependencyKind)
	if next.IsZero() {
		return nil
	}
	if err := t.authorizeBinding(next); err != nil {
		return err
	}

	problems := access.Check(view{t}, next)
	if !o.created && onlyUnbinds(t.staged[o.key].live, next) {
		problems = slices.DeleteFunc(problems, func(p api.Problem) bool { return p.Code == api.CodePort || p.Code == api.CodeNotFound })
	}
	if len(problems) > 0 {
		return invalid(api.DependencyKind, o.key.Name, problems)
	}
	return t.validateExternalRange(next)
}

// onlyUnbinds reports whether an update only takes env and start from a Dependency. An apply does
// that before it deletes the Dependency, whose port or ServiceInstance may have gone by then.
func onlyUnbinds(live, next object.Object) bool {
	if live.IsZero() {
		return false
	}

	spec := child(live.Tree(), "spec")
	delete(spec, "env")
	spec["start"] = "none"
	return reflect.DeepEqual(spec, child(next.Tree(), "spec"))
}

// dropTargetDefaults removes the defaults of a Dependency's earlier type of target. No
// field manager owns them, so an apply leaves them behind.
func (t *tx) dropTargetDefaults(tree, was map[string]any) {
	target, old := child(child(tree, "spec"), "target"), child(child(was, "spec"), "target")
	losesClass := target["class"] == nil && old["class"] != nil
	changesOffer := (target["offer"] == nil) != (old["offer"] == nil)
	gainsName := target["use"] != nil && old["use"] == nil
	instance, _ := target["instance"].(string)
	isDefault := instance == old["instance"] && (instance == api.InstanceDedicated || instance == api.InstanceExact)
	if isDefault && (losesClass || changesOffer || gainsName) {
		delete(target, "instance")
	}

	service, _ := target["service"].(map[string]any)
	hasOtherTarget := target["class"] != nil || target["external"] != nil
	if hasOtherTarget && old["service"] != nil && service["name"] == nil {
		delete(target, "service")
	}
}

// requireUnusedClass keeps a ServiceClass that Bindings need. Nested Dependencies go
// with their originator's.
func (t *tx) requireUnusedClass(class object.Key) error {
	if _, replaced := t.get(class); replaced {
		return nil
	}
	for _, d := range access.ListDependencies(view{t}, "") {
		if d.Spec.NameClass() == class.Name && len(access.BuildChain(view{t}, d)) == 1 {
			return apierrors.NewForbidden(resourceOf(api.ServiceClassKind), class.Name, fmt.Errorf("it is used by Dependency %s/%s; delete that first", d.Namespace, d.Name))
		}
	}
	for o := range t.each(api.Group, api.ServiceInstanceKind.Kind, "") {
		if d := access.ReadDeclaration(o); d != nil && d.Spec.Class == class.Name {
			return apierrors.NewForbidden(resourceOf(api.ServiceClassKind), class.Name, fmt.Errorf("it is used by ServiceInstance %s/%s; delete that first", d.Namespace, d.Name))
		}
	}
	return nil
}

// atOdds warns of a new or changed Dependency that NetworkPolicies close, and of
// a NetworkPolicy that allows what nobody declares. Run it like dependency.
func (t *tx) atOdds(o outcome) []string {
	next := t.asks(o, api.DependencyKind)
	if next.IsZero() {
		next = t.asks(o, api.NetworkPolicy)
	}
	if next.IsZero() {
		return nil
	}
	if t.outlook == nil {
		t.outlook = access.NewOutlook(view{t})
	}
	var out []string
	for _, p := range t.outlook.Warnings(next) {
		out = append(out, p.String())
	}
	return out
}

// asks returns an object of kind k as it will be, if the operation made it or
// changed its spec.
func (t *tx) asks(o outcome, k api.Kind) object.Object {
	if o.key.Group != k.Group || o.key.Kind != k.Kind || o.removed || o.object.IsZero() {
		return object.Object{}
	}
	s, ok := t.staged[o.key]
	if !ok || s.next.IsZero() || !o.created && !s.live.IsZero() && isSameSpec(s.live, s.next) {
		return object.Object{}
	}
	return s.next
}

func isSameSpec(a, b object.Object) bool {
	return bytes.Equal(a.MemberJSON("spec"), b.MemberJSON("spec")) || reflect.DeepEqual(a.Tree()["spec"], b.Tree()["spec"])
}
