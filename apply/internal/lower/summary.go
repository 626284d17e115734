package lower

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// IsCompiled reports whether documents are a result of Compile with policies.
func IsCompiled(documents []render.Document) bool {
	return slices.ContainsFunc(documents, func(d render.Document) bool { return IsDefaultPolicy(d.Object) }) &&
		!slices.ContainsFunc(documents, func(d render.Document) bool { return IsDeclaration(d.Object) })
}

// IsGenerated reports whether each version of an object that exists is a generated policy.
func IsGenerated(old, new object.Object) bool {
	is := func(o object.Object) bool { return o.IsZero() || IsPolicy(o) && strings.HasPrefix(o.Name(), "writ-") }
	return is(old) && is(new)
}

// PolicySummary counts the changes to generated policies.
type PolicySummary struct {
	added, changed, removed int
	// public counts the added and changed ones that admit every source.
	public int
}

// Add counts a change, if it is to a generated policy. A version that does not exist is zero.
func (s *PolicySummary) Add(old, new object.Object) {
	switch {
	case !IsGenerated(old, new):
		return
	case new.IsZero():
		s.removed++
		return
	case old.IsZero():
		s.added++
	default:
		s.changed++
	}
	p, err := api.Decode[networkingv1.NetworkPolicy](new)
	if err == nil && api.NetworkPolicy.Is(new) && slices.ContainsFunc(p.Spec.Ingress, func(r ingressRule) bool { return len(r.From) == 0 }) {
		s.public++
	}
}

// String returns one line, or "" if nothing changes.
func (s PolicySummary) String() string {
	if s == (PolicySummary{}) {
		return ""
	}
	text := fmt.Sprintf("generated NetworkPolicies: %d added, %d changed, %d removed", s.added, s.changed, s.removed)
	if s.public > 0 {
		text += fmt.Sprintf("; %d open to every source, for published ports", s.public)
	}
	return text
}

// ExplainChange returns a change as it is displayed: the annotation which says that
// a Service has no Offer is put into words.
func ExplainChange(c diff.Change) []diff.Change {
	const path, words = ".metadata.annotations", "no Offer"
	offer := diff.Change{Path: "access for other releases"}
	if c.Path == fmt.Sprintf("%s[%q]", path, annotationOffer) && (c.Old == noOffer || c.New == noOffer) {
		if offer.Old, offer.New = c.Old, c.New; c.Old == noOffer {
			offer.Old = words
		} else {
			offer.New = words
		}
		return []diff.Change{offer}
	}
	// Otherwise it may be among annotations that are added or removed as a whole.
	value, shown := &c.New, &offer.New
	if c.New == nil {
		value, shown = &c.Old, &offer.Old
	}
	annotations, _ := (*value).(map[string]any)
	if c.Path != path || annotations[annotationOffer] != noOffer {
		return []diff.Change{c}
	}
	annotations, *shown = maps.Clone(annotations), words
	delete(annotations, annotationOffer)
	if *value = annotations; len(annotations) == 0 {
		return []diff.Change{offer}
	}
	return []diff.Change{c, offer}
}
