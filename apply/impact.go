package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// impact compares the connections that the cluster allows before and after: a
// connection that another Dependency declares as well is neither opened nor
// closed.
func (p *planner) impact(ctx context.Context) (opened, closed []Access, err error) {
	touched := map[object.Key]*item{}
	declares, decides := false, false
	for _, it := range p.items {
		if it.Action != Unchanged {
			touched[it.Key] = it
			declares = declares || it.kind.GVK() == api.DependencyKind.GVK() || it.kind.GVK() == api.Service.GVK() || it.kind.GVK() == api.OfferKind.GVK()
			decides = decides || slices.ContainsFunc(narrowing, func(k api.Kind) bool { return k.GVK() == it.kind.GVK() })
		}
	}
	if !declares && !decides {
		return nil, nil, nil
	}
	live, err := p.list(ctx, api.NetworkPolicy)
	if err != nil {
		return nil, nil, err
	}
	kinds := []api.Kind{api.DependencyKind, api.OfferKind, api.Service} // an ExternalName decides where a Dependency leads
	if len(live) > 0 || slices.ContainsFunc(p.items, func(it *item) bool { return it.kind.GVK() == api.NetworkPolicy.GVK() }) {
		kinds = slices.Concat(kinds, narrowing[2:])
	} else if !declares {
		return nil, nil, nil
	}
	for _, k := range kinds {
		more, err := p.list(ctx, k)
		if err != nil {
			return nil, nil, err
		}
		live = append(live, more...)
	}
	var before, after []render.Document
	for _, o := range live {
		d := render.Document{Object: o}
		before = append(before, d)
		if touched[o.Key()] == nil {
			after = append(after, d)
		}
	}
	for _, it := range p.items {
		if touched[it.Key] != nil && !it.result.IsZero() {
			after = append(after, render.Document{Object: it.result, Origin: it.origin})
		}
	}
	return CompareAccess(before, after)
}

// narrowing are the kinds that decide what NetworkPolicies close, these first.
var narrowing = append([]api.Kind{api.NetworkPolicy, api.Service, api.Namespace}, api.Workloads...)

// list reads the objects of a kind: all, or those that one may read in the
// namespaces of the plan.
func (p *planner) list(ctx context.Context, k api.Kind) ([]object.Object, error) {
	l, err := p.client.List(ctx, k, api.ListOptions{})
	if err == nil {
		return l.Items, nil
	}
	if !apierrors.IsForbidden(err) {
		return nil, fmt.Errorf("read %s: %w", k.Resource, err)
	}
	if !k.Namespaced {
		return nil, nil
	}
	namespaces := map[string]bool{}
	for _, it := range p.items {
		namespaces[it.Key.Namespace] = it.Key.Namespace != ""
	}
	var out []object.Object
	for _, namespace := range slices.Sorted(maps.Keys(namespaces)) {
		if !namespaces[namespace] {
			continue
		}
		l, err := p.client.List(ctx, k, api.ListOptions{Namespace: namespace})
		if err != nil && !apierrors.IsForbidden(err) {
			return nil, fmt.Errorf("read %s: %w", k.Resource, err)
		}
		if err == nil {
			out = append(out, l.Items...)
		}
	}
	return out, nil
}

// CompareAccess lists the connections that only one of two states of a cluster
// allows: what Dependencies declare, but not what NetworkPolicies or Offers close of it.
func CompareAccess(before, after []render.Document) (opened, closed []Access, err error) {
	before, after = dropRefused(before, before), dropRefused(after, before)
	var was, is *access.Outlook
	split := map[object.Key]bool{}
	if slices.ContainsFunc(before, restricts) || slices.ContainsFunc(after, restricts) {
		was, is = access.NewOutlook(stateOf(before)), access.NewOutlook(stateOf(after))
		if err := errors.Join(narrowed(split, before, was), narrowed(split, after, is)); err != nil {
			return nil, nil, err
		}
	}
	a, _, err := connections(before, was, split)
	if err != nil {
		return nil, nil, err
	}
	b, shut, err := connections(after, is, split)
	if err != nil {
		return nil, nil, err
	}
	opened, closed = without(b, a), without(a, b)
	for i, c := range closed {
		c.Pos = diag.Position{}
		if pos, ok := shut[c]; ok {
			closed[i].Pos = pos
		}
	}
	return opened, closed, nil
}

// dropRefused removes the Dependencies that an Offer refuses, or whose Offer has
// been deleted since before. An Offer that is in neither state may be hidden
// from the reader, so its Dependencies stay.
func dropRefused(documents, before []render.Document) []render.Document {
	isOffer := func(d render.Document) bool { return api.OfferKind.Is(d.Object) }
	if !slices.ContainsFunc(documents, isOffer) && !slices.ContainsFunc(before, isOffer) {
		return documents
	}
	state, earlier := stateOf(documents), stateOf(before)
	return slices.DeleteFunc(slices.Clone(documents), func(doc render.Document) bool {
		d, _ := dependency(doc.Object) // connections reports the error
		if d == nil {
			return false
		}
		if _, existed := earlier.Get(doc.Object.Key()); existed && d.Status.Consent == nil {
			d = d.DeepCopy()
			d.Status.Consent, _ = access.DecideConsent(earlier, d)
		}
		_, r := access.DecideConsent(state, d)
		return r != nil && cmp.Or(access.FindOffer(state, r.Service.Namespace, r.Service.Name), access.FindOffer(earlier, r.Service.Namespace, r.Service.Name)) != nil
	})
}

func restricts(d render.Document) bool { return api.NetworkPolicy.Is(d.Object) }

func stateOf(documents []render.Document) access.State {
	objects := make([]object.Object, len(documents))
	for i, d := range documents {
		objects[i] = d.Object
	}
	return access.NewObjects(objects)
}

// narrowed adds the Dependencies of which something is closed. They are told port
// by port, in both states.
func narrowed(into map[object.Key]bool, documents []render.Document, o *access.Outlook) error {
	for _, doc := range documents {
		d, err := dependency(doc.Object)
		if err != nil {
			return err
		}
		if d != nil && slices.ContainsFunc(o.Ports(d.Namespace, d), func(p access.DeclaredPort) bool { return p.ClosedBy != "" }) {
			into[doc.Object.Key()] = true
		}
	}
	return nil
}

// connections lists what is declared and open, with where, and what is closed,
// with where the policy is written that does it.
func connections(documents []render.Document, o *access.Outlook, split map[object.Key]bool) (open, shut map[Access]diag.Position, err error) {
	open, shut = map[Access]diag.Position{}, map[Access]diag.Position{}
	state := stateOf(documents)
	for _, doc := range documents {
		d, err := dependency(doc.Object)
		if err != nil {
			return nil, nil, err
		}
		if d == nil {
			continue
		}
		a := Access{Namespace: d.Namespace, Consumer: d.Spec.Consumer.Kind + "/" + d.Spec.Consumer.Name}
		pos := doc.Origin.Field(".spec.target")
		external := access.ExternalTargets(state, d)
		for _, e := range external {
			for _, a.Target = range e.Destinations() {
				open[a] = pos
			}
		}
		t := d.TargetService()
		if t == nil && d.Spec.Target.Class != "" {
			a.Target = "any " + d.Spec.Target.Class
			open[a] = pos
		}
		if t == nil || len(external) > 0 {
			continue
		}
		service := cmp.Or(t.Namespace, d.Namespace) + "/" + t.Name
		a.Target = service
		closed := map[string]string{}
		ports := t.Ports
		if split[doc.Object.Key()] {
			for _, p := range o.Ports(d.Namespace, d) {
				number := strconv.Itoa(int(p.Port.Port))
				for _, port := range []string{number, p.Port.Name} {
					// One number may stand for two protocols: one that is open will do.
					if by, ok := closed[port]; !ok || by != "" {
						closed[port] = p.ClosedBy
					}
				}
				if len(t.Ports) == 0 {
					ports = append(ports, api.PortName(number))
				}
			}
		}
		if len(ports) == 0 {
			open[a] = pos
		}
		for _, port := range ports {
			a.Target = service + ":" + string(port)
			if by := closed[string(port)]; by != "" {
				shut[a] = written(documents, by)
			} else {
				open[a] = pos
			}
		}
	}
	return open, shut, nil
}

// dependency decodes a Dependency; nil for an object of another kind.
func dependency(o object.Object) (*api.Dependency, error) {
	if !api.DependencyKind.Is(o) {
		return nil, nil
	}
	return api.Decode[api.Dependency](o)
}

// written finds where the first of some policies is written.
func written(documents []render.Document, policies string) diag.Position {
	first, _, _ := strings.Cut(policies, ", ")
	namespace, name, _ := strings.Cut(first, "/")
	for _, d := range documents {
		if d.Object.Key() == api.NetworkPolicy.Key(namespace, name) {
			return d.Origin.Pos
		}
	}
	return diag.Position{}
}

// without lists what a has and b has not, sorted.
func without(a, b map[Access]diag.Position) []Access {
	var out []Access
	for access, pos := range a {
		if _, ok := b[access]; !ok {
			access.Pos = pos
			out = append(out, access)
		}
	}
	slices.SortFunc(out, func(x, y Access) int {
		return cmp.Or(strings.Compare(x.Namespace, y.Namespace), strings.Compare(x.Consumer, y.Consumer), strings.Compare(x.Target, y.Target))
	})
	return out
}
