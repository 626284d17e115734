package policy

import (
	"cmp"
	"fmt"
	"iter"
	"path"
	"reflect"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/expression"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/internal/catalog"
	"github.com/writ-dev/writ/render/internal/schema"
)

// reference is a field that a policy names.
type reference struct {
	expression.Reference
	pos diag.Position
}

// scope is what a rule or a CUE definition applies to, and the fields that it names.
type scope struct {
	name       string
	pos        diag.Position
	match      *match
	about      about
	optional   bool
	references []reference
}

func (s *Set) listScopes() (scopes []scope) {
	for _, r := range s.rules {
		scopes = append(scopes, scope{r.name, r.pos, r.match, r.about, r.optional, r.references})
	}
	for _, c := range s.constraints {
		for _, d := range c.list {
			x := scope{name: d.name, pos: d.pos, about: aboutObject, optional: d.optional}
			x.pos.File = c.source.file(x.pos.File)
			if d.kind != "" {
				x.match = &match{kinds: []string{d.kind}}
			}
			for _, f := range d.fields {
				f.Pos.File = x.pos.File
				x.references = append(x.references, reference{expression.Reference{Path: f.Path, Compared: f.Compared}, f.Pos})
			}
			if !d.isPart {
				scopes = append(scopes, x)
			}
		}
	}
	return scopes
}

// listNamespaces yields the namespace patterns that the policy matches, with their positions.
func (x scope) listNamespaces() iter.Seq2[string, diag.Position] {
	return func(yield func(string, diag.Position) bool) {
		for i := 0; x.match != nil && i < len(x.match.namespaces); i++ {
			pos := x.match.namespacePositions[i]
			pos.File = x.pos.File
			if !yield(x.match.namespaces[i], pos) {
				return
			}
		}
	}
}

// ListMatched returns the positions of the policies, and of their namespace patterns,
// that apply to any of the documents or edges.
func (s *Set) ListMatched(documents []object.Object, edges []Edge) (matched []diag.Position) {
	for _, x := range s.listScopes() {
		isMatched := x.about == aboutEdges && x.match == nil // it is evaluated for an empty list too
		if x.about == aboutObject {
			isMatched = slices.ContainsFunc(documents, func(o object.Object) bool { return x.match.fits(subjectOf(o)) })
		} else if !isMatched {
			isMatched = slices.ContainsFunc(edges, func(e Edge) bool { return x.match.fits(subjectOfEdge(e)) })
		}
		if isMatched {
			matched = append(matched, x.pos)
		}
		for pattern, pos := range x.listNamespaces() {
			if slices.ContainsFunc(documents, func(o object.Object) bool { return glob(pattern, o.Namespace()) }) {
				matched = append(matched, pos)
			}
		}
	}
	return matched
}

// ListUnmatched returns a warning for each policy that is neither optional nor at one
// of the positions, or else for each of its namespace patterns that is not.
func (s *Set) ListUnmatched(matched []diag.Position) (found []Violation) {
	for _, x := range s.listScopes() {
		if x.optional {
			continue
		}
		if slices.Contains(matched, x.pos) {
			for pattern, pos := range x.listNamespaces() {
				if !slices.Contains(matched, pos) {
					message := fmt.Sprintf("the policy %s matches no document in the namespace %q", x.name, pattern)
					found = append(found, x.newWarning(pos, message, "correct it, or set optional: true if the project need not have this namespace"))
				}
			}
			continue
		}
		noun, hint := "document", "correct its match, or set optional: true if it need not apply to this project"
		if x.about != aboutObject {
			noun = "Dependency"
		} else if strings.HasPrefix(x.name, "#") {
			hint = "name it after a kind, or add @policy(optional=true) if it need not apply to this project"
		}
		found = append(found, x.newWarning(x.pos, fmt.Sprintf("the policy %s matches no %s", x.name, noun), hint))
	}
	return found
}

// FindUnknownNames returns a warning for each kind, group and field that a policy names
// but that does not exist. CRDs may be among documents or definitions. isComplete says
// that documents are those of the whole project.
func (s *Set) FindUnknownNames(documents, definitions []render.Document, isComplete bool) (found []Violation) {
	kinds := catalog.New(documents, definitions)
	for _, x := range s.listScopes() {
		for m := x.match; m != nil; m = m.exclude {
			for _, pattern := range m.kinds {
				if p := checkKindPattern(kinds, pattern); p != nil {
					found = append(found, x.newWarning(x.pos, "the policy matches "+p.Message, p.Hint))
				}
			}
		}
		found = append(found, x.checkReferences(kinds, isComplete)...)
	}
	for _, c := range s.constraints {
		for _, f := range c.unused {
			if name := f.Path[0]; "#"+name == everyDocument || name != "" && kinds.SuggestKind(name) == name {
				f.Pos.File = c.source.file(f.Pos.File)
				found = append(found, scope{name: name}.newWarning(f.Pos, name+" is not a definition, so it applies to no document", "write #"+name))
			}
		}
	}
	return found
}

func (x scope) newWarning(pos diag.Position, message, hint string) Violation {
	return Violation{Policy: x.name, Pos: pos, Severity: Warning, Document: -1, Message: message, Hint: hint}
}

func hasWildcard(pattern string) bool { return strings.ContainsAny(pattern, `*?[\`) }

// checkKindPattern accepts a kind that resembles no known one: a shared policy may
// name a custom kind that the project does not use.
func checkKindPattern(kinds catalog.Catalog, pattern string) *api.Problem {
	if slices.ContainsFunc(kinds, func(k catalog.Kind) bool { return kindFits(pattern, subject{group: k.Group, kind: k.Name}) }) {
		return nil
	}
	group, kind := path.Split(pattern)
	group, _, hasVersion := strings.Cut(strings.TrimSuffix(group, "/"), "/")
	if _, wasServed := schema.Lookup(group+"/v1beta1", kind); wasServed && !hasVersion { // such as extensions/Ingress
		return nil
	}
	near := kinds.SuggestKind(kind)
	p := &api.Problem{Message: "unknown kind " + pattern, Hint: "write KIND or GROUP/KIND, without a version"}
	switch {
	case hasVersion && kinds.IsCustomGroup(group):
	case group != "" && kinds.IsCustomGroup(group) && !slices.ContainsFunc(kinds, func(k catalog.Kind) bool { return k.Group == group && k.Name == near }):
		return nil
	case near == kind:
		k := kinds.Filter(func(k catalog.Kind) bool { return k.Name == kind })[0]
		p.Hint = fmt.Sprintf("write %s: a kind is KIND or GROUP/KIND, without a version", path.Join(k.Group, kind))
	case near != "":
		p.Message, p.Hint = "unknown kind "+kind, api.DidYouMean(near)
	case group == "" && (hasWildcard(kind) || strings.ToLower(kind) != kind && !strings.ContainsAny(kind, ". ,")):
		return nil
	}
	return p
}

// edgeFields declares the names in Edge.Facts.
type edgeFields struct {
	From struct {
		Namespace string            `json:"namespace"`
		Kind      string            `json:"kind"`
		Name      string            `json:"name"`
		Labels    map[string]string `json:"labels"`
	} `json:"from"`
	To struct {
		Namespace string            `json:"namespace"`
		Service   string            `json:"service"`
		Host      string            `json:"host"`
		CIDR      string            `json:"cidr"`
		Labels    map[string]string `json:"labels"`
		Workloads []string          `json:"workloads"`
		Ports     []struct {
			Name     string `json:"name"`
			Port     int    `json:"port"`
			Protocol string `json:"protocol"`
		} `json:"ports"`
	} `json:"to"`
	Dependency string `json:"dependency"`
	Start      string `json:"start"`
}

func (x scope) checkReferences(kinds catalog.Catalog, isComplete bool) (found []Violation) {
	var patterns []string
	if x.match != nil {
		patterns = x.match.kinds
	}
	matched := kinds.Filter(func(k catalog.Kind) bool {
		return one(patterns, func(p string) bool { return kindFits(p, subject{group: k.Group, kind: k.Name}) })
	})
	// A kind that is not in the catalog may have the field.
	mayLackKinds := !isComplete && (len(patterns) == 0 || slices.ContainsFunc(patterns, hasWildcard)) || slices.ContainsFunc(patterns, func(p string) bool {
		return !slices.ContainsFunc(matched, func(k catalog.Kind) bool { return kindFits(p, subject{group: k.Group, kind: k.Name}) })
	})
	seen := map[string]bool{}
	for _, r := range x.references {
		var p *api.Problem
		switch x.about {
		case aboutEdge:
			p = catalog.CheckField(catalog.DescribeType(reflect.TypeFor[edgeFields]()), r.Path)
		case aboutEdges:
			p = catalog.CheckField(catalog.DescribeType(reflect.TypeFor[[]edgeFields]()), r.Path)
		default:
			selected := matched.Filter(func(k catalog.Kind) bool { return r.Kinds == nil || slices.Contains(r.Kinds, k.Name) })
			isUncertain := mayLackKinds
			if r.Kinds != nil {
				isUncertain = slices.ContainsFunc(r.Kinds, func(name string) bool { return kinds.SuggestKind(name) != name })
			}

			p = selected.CheckField(r.Path)
			if p != nil && isUncertain {
				if _, hasFix := p.Fix(); !hasFix {
					continue
				}
			}
		}
		if x.about == aboutObject && slices.Equal(r.Path, []string{"apiVersion"}) {
			for _, apiVersion := range r.Compared {
				p = cmp.Or(p, kinds.CheckGroup(apiVersion))
			}
		}
		if slices.Equal(r.Path, []string{"kind"}) || x.about != aboutObject && slices.Contains(r.Path, "kind") {
			for _, kind := range r.Compared {
				if near := kinds.SuggestKind(kind); near != "" && near != kind {
					p = &api.Problem{Message: "unknown kind " + kind, Hint: api.DidYouMean(near)}
				}
			}
		}
		if p != nil && !seen[p.Message] {
			seen[p.Message] = true
			found = append(found, x.newWarning(r.pos, "the policy uses "+p.Message, p.Hint))
		}
	}
	return found
}

// parseFieldPath returns the steps of a rule's path.
func parseFieldPath(text string) (steps []string) {
	elements, _ := lang.SplitPath(text) // fieldPath has matched
	for _, e := range elements {
		if e.Index >= 0 {
			e.Name = catalog.Each
		}
		steps = append(steps, e.Name)
	}
	return steps
}
