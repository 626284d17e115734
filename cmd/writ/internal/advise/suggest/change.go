package suggest

import (
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/source/declare"
	"github.com/writ-dev/writ/cmd/writ/internal/view/undeclared"
	"github.com/writ-dev/writ/render"
)

// step computes one insertion into the current text of a file. It returns false if it finds no place.
type step func(declare.Source) (declare.Insertion, bool)

// edit is one way to make a change. Its file is relative to the module root.
type edit struct {
	file  string
	steps []step
}

// change is something to alter in the source.
type change struct {
	title string
	// entries are the suggestions that it makes.
	entries []undeclared.Entry
	// documents are those that it adds or alters.
	documents []object.Key
	// listEdits returns the ways to make it, the best first.
	listEdits func(*render.Bundle) ([]edit, error)
	// isMade reports whether a bundle has it.
	isMade func(*render.Bundle) bool
	// parts are tried one by one if the whole cannot be made.
	parts []change
}

// listChanges returns the changes in an order in which each passes the checks.
func (s *session) listChanges(r *undeclared.Report) (changes []change) {
	for _, d := range r.Descriptions {
		changes = append(changes, s.addDescription(d))
	}
	for _, c := range r.Callers {
		changes = append(changes, s.addCaller(c))
	}
	for _, o := range r.Offers {
		changes = append(changes, addOffer(o))
	}

	// Without their settings, the project would not compile. They are among r.Skipped.
	ready := slices.DeleteFunc(slices.Clone(r.Dependencies), func(d undeclared.Suggestion) bool { return d.NeedsSettings })
	for rest := ready; len(rest) > 0; {
		n := 1
		for n < len(rest) && rest[n].FindConsumer() == rest[0].FindConsumer() {
			n++
		}
		changes = append(changes, addDependencies(rest[:n]))
		rest = rest[n:]
	}
	return changes
}

// addDependencies adds those of one consumer.
func addDependencies(list []undeclared.Suggestion) (c change) {
	var references []string
	for i, s := range list {
		references = append(references, s.BuildDependency().Reference)
		c.entries = append(c.entries, undeclared.Entry{Attempt: s.Attempt})
		c.documents = append(c.documents, s.BuildDependency().Key())
		if len(list) > 1 {
			c.parts = append(c.parts, addDependencies(list[i:i+1]))
		}
	}

	consumer := list[0].FindConsumer()
	c.title = fmt.Sprintf("%s/%s → %s", consumer.Namespace, list[0].Consumer, strings.Join(references, ", "))
	c.isMade = func(b *render.Bundle) bool {
		return !slices.ContainsFunc(c.documents, func(k object.Key) bool {
			d := findTyped[api.Dependency](b, k)
			return d == nil || access.ConsumerKey(d) != consumer
		})
	}
	c.listEdits = func(b *render.Bundle) ([]edit, error) {
		workload, _ := b.Find(consumer)
		var declarations []declaration
		for _, s := range list {
			d := s.BuildDependency()
			d.IsUnplaced = isUnplaced(workload)
			declarations = append(declarations, declaration{d.Key(), d.FormatDocument(), d.ToOption})
		}
		return listPlacements(workload, declarations), nil
	}
	return c
}

func addOffer(o undeclared.Offer) change {
	key := api.OfferKind.Key(o.Service.Namespace, o.Service.Name)
	c := change{
		title:     fmt.Sprintf("Offer %s/%s %s", key.Namespace, key.Name, declare.FormatList(o.Visibility)),
		entries:   []undeclared.Entry{{Attempt: o.Attempt, Kind: "Offer"}},
		documents: []object.Key{key},
	}
	c.isMade = func(b *render.Bundle) bool {
		offer := findTyped[api.Offer](b, key)
		return offer != nil && containsAll(offer.Spec.Visibility, o.Visibility)
	}

	c.listEdits = func(b *render.Bundle) ([]edit, error) {
		if _, ok := b.Find(o.Service); !ok {
			return nil, fmt.Errorf("the Service is not in this project; %s", o.Fix)
		}

		var edits []edit
		backend := o.Backend
		if existing, ok := b.Find(key); ok {
			offer := findTyped[api.Offer](b, key)
			if edits = extendVisibility(existing, o.Visibility); offer == nil || len(offer.Spec.Visibility) > 0 || offer.Spec.Backend.Workload == nil {
				return edits, nil
			}
			backend = access.FindWorkloadKey(key.Namespace, *offer.Spec.Backend.Workload)
		}

		workload, _ := b.Find(backend)
		d := declare.Offer{Service: o.Service, Backend: backend, Visibility: o.Visibility, IsUnplaced: isUnplaced(workload)}
		return append(edits, listPlacements(workload, []declaration{{key, d.FormatDocument(), d.ToOption}})...), nil
	}
	return c
}

// extendVisibility returns the edits of an Offer's list, or of its spec if it has none.
func extendVisibility(offer render.Document, entries []string) []edit {
	list, backend := offer.Origin.Field(".spec.visibility[0]"), offer.Origin.Field(".spec.backend")

	extend := edit{file: list.File}
	for _, entry := range entries {
		extend.steps = append(extend.steps, func(s declare.Source) (declare.Insertion, bool) {
			field := findEnclosing(s, list, "visibility")
			if field == nil {
				return declare.Insertion{}, false
			}
			return s.InsertItem(field, entry)
		})
	}

	create := func(s declare.Source) (declare.Insertion, bool) {
		field := findEnclosing(s, backend, "backend")
		if field == nil {
			return declare.Insertion{}, false
		}
		return s.InsertField(field.Parent, nil, declare.Field{Path: []string{"visibility"}, Value: declare.QuoteList(s.Language, entries)})
	}
	return []edit{extend, {backend.File, []step{create}}}
}

func (s *session) addDescription(d undeclared.Description) change {
	return change{
		title:     "kubernetes.services " + d.Service + ": " + d.Value,
		entries:   []undeclared.Entry{{Attempt: d.Attempt, Kind: "Service"}},
		listEdits: s.editSettings(s.insertSetting(d.Value, "services", d.Service)),
		isMade: func(b *render.Bundle) bool {
			return b.Kubernetes != nil && len(b.Kubernetes.Services[d.Service].CIDRs) > 0
		},
	}
}

func (s *session) addCaller(c undeclared.Caller) change {
	steps := []step{s.insertSetting(c.FormatValue(), "callers", c.Name)}
	if c.Exists {
		steps = nil
		for _, to := range c.To {
			steps = append(steps, s.insertCallerTarget(c.Name, to))
		}
	}
	if c.Exists && c.Routes {
		steps = append(steps, s.insertSetting("true", "callers", c.Name, "routes"))
	}

	isMade := func(b *render.Bundle) bool {
		if b.Kubernetes == nil {
			return false
		}

		var targets []string
		caller := b.Kubernetes.Callers[c.Name]
		for _, t := range caller.To {
			targets = append(targets, t.String())
		}
		return containsAll(targets, c.To) && (caller.Routes || !c.Routes)
	}
	return change{
		title:     "kubernetes.callers " + c.Name + ": " + c.FormatValue(),
		entries:   []undeclared.Entry{{Attempt: c.Attempt, Kind: "Caller"}},
		listEdits: s.editSettings(steps...),
		isMade:    isMade,
	}
}

func (s *session) editSettings(steps ...step) func(*render.Bundle) ([]edit, error) {
	return func(*render.Bundle) ([]edit, error) { return []edit{{s.nameProjectFile(), steps}}, nil }
}

// insertSetting adds a value below the project's section for Kubernetes.
func (s *session) insertSetting(value string, path ...string) step {
	return func(source declare.Source) (declare.Insertion, bool) {
		return source.InsertField(source.FindTop(), nil, declare.Field{Path: slices.Concat(s.findSection(), path), Value: value})
	}
}

func (s *session) insertCallerTarget(caller, to string) step {
	return func(source declare.Source) (declare.Insertion, bool) {
		field := source.Root
		for _, name := range append(s.findSection(), "callers", caller, "to") {
			if field = field.FindChild(name); field == nil {
				return s.insertSetting(declare.FormatList([]string{to}), "callers", caller, "to")(source)
			}
		}
		return source.InsertItem(field, to)
	}
}

func findTyped[T any](b *render.Bundle, k object.Key) *T {
	d, ok := b.Find(k)
	if !ok {
		return nil
	}
	typed, _ := api.Decode[T](d.Object) // nil if it is invalid
	return typed
}

func containsAll(have, want []string) bool {
	return !slices.ContainsFunc(want, func(s string) bool { return !slices.Contains(have, s) })
}
