package registry

import (
	"slices"

	"k8s.io/apimachinery/pkg/selection"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/internal/index"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/store"
)

func selectKind(k api.Kind, namespace string) store.Selector {
	return store.Selector{Group: k.Group, Kind: k.Kind, Namespace: namespace}
}

// Find returns the objects that match t from an index, sorted by namespace and name.
// An empty namespace means all.
func (c *Client) Find(k api.Kind, namespace string, t object.Term) []object.Object {
	_, found := c.r.o.Store.Find(selectKind(k, namespace), t)
	return found
}

// find returns the objects that match a term, with the staged changes, in no set
// order. Those that are not staged can be newer than the transaction's snapshot.
func (t *tx) find(k api.Kind, namespace string, term object.Term) []object.Object {
	_, found := t.r.o.Store.Find(selectKind(k, namespace), term)
	found = slices.DeleteFunc(found, func(o object.Object) bool { return t.staged[o.Key()] != nil })
	for o := range t.eachStaged(k.Group, k.Kind, namespace) {
		if term.Matches(o) {
			found = append(found, o)
		}
	}
	return found
}

// findNode returns the node that s requires of a Pod or a Grant.
func (s *selector) findNode() (string, bool) {
	for _, r := range s.fields {
		if !s.kind.Custom && r.Operator != selection.NotEquals && (r.Field == "spec.nodeName" || r.Field == "spec.nodes") {
			return r.Value, true
		}
	}
	return "", false
}

// chooseTerm returns the indexed requirement of s that the fewest objects meet.
func (r *Registry) chooseTerm(s *selector, namespace string) (object.Term, bool) {
	var terms []object.Term
	if node, ok := s.findNode(); ok && s.kind.Kind == api.Pod.Kind {
		terms = append(terms, index.ByNode(node))
	}
	for _, field := range s.fields {
		if !s.kind.Custom && field.Operator != selection.NotEquals && field.Field == api.FieldRefersTo {
			terms = append(terms, selectReferrers(field.Value))
		}
	}
	requirements, _ := s.labels.Requirements()
	for _, requirement := range requirements {
		if value, exact := s.labels.RequiresExactMatch(requirement.Key()); exact && namespace != "" {
			terms = append(terms, index.ByLabel(namespace, requirement.Key(), value))
		}
	}
	if len(terms) == 0 {
		return object.Term{}, false
	}
	return r.findRarest(s.kind, terms), true
}

func (r *Registry) findRarest(k api.Kind, terms []object.Term) object.Term {
	count := func(t object.Term) int { return r.o.Store.Count(k.Group, k.Kind, t) }
	return slices.MinFunc(terms, func(a, b object.Term) int { return count(a) - count(b) })
}

// FindLabelled returns the objects that will have the rarest of one or more labels.
func (v view) FindLabelled(k api.Kind, namespace string, labels map[string]string) []object.Object {
	var terms []object.Term
	for key, value := range labels {
		terms = append(terms, index.ByLabel(namespace, key, value))
	}
	return v.Find(k, namespace, v.t.r.findRarest(k, terms))
}
