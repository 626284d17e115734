package workspace

import (
	"cmp"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/source/outline"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/why"
)

// FindProviders returns where the Service, Offer or ServiceClass of the dependency at the
// cursor is defined.
func (s *Snapshot) FindProviders(c Cursor) (places []diag.Position) {
	field := c.scan().Find(c.Offset).FindField()
	if field == nil {
		return nil
	}
	for _, p := range limitUnits(s.listPrograms(c.File), maxHoverUnits) {
		d, ok := s.findDependency(c, p, field.Path(nil))
		if !ok {
			continue
		}
		for _, provider := range s.result.Programs {
			document, ok := provider.Bundle.Find(findProviderKey(d.Object))
			if !ok || provider.Target.Environment != p.Target.Environment {
				continue
			}
			place := s.resolve(document.Origin.Field(".metadata.name"))
			if place = s.findSource(provider).buffers[place.File].NewMover(s.buffers[place.File])(place); place.IsValid() && !slices.Contains(places, place) {
				places = append(places, place)
			}
		}
	}
	return places
}

// findDependency returns the Dependency that the field with a path at the cursor is part of:
// of the library's option dependencies.NAME, or of a document's spec.
func (s *Snapshot) findDependency(c Cursor, p why.Rendering, path []string) (best render.Document, ok bool) {
	option := slices.Index(path, "dependencies")
	isOption := option >= 0 && option+1 < len(path)
	if !isOption && !slices.Contains(path, "target") {
		return best, false
	}
	locate, nearest := s.newLocator(c, p), -2
	for _, d := range p.Bundle.Documents {
		if !api.DependencyKind.Is(d.Object) || isOption && !strings.HasSuffix(d.Object.Name(), "-"+path[option+1]) {
			continue
		}
		// The app or document that starts last before the cursor.
		start := locate(d.Origin.Pos)
		if isOption && option > 0 && strings.Contains(d.Origin.Path, path[option-1]) && start < 0 {
			start = 0
		}
		if start > nearest && (start <= c.Offset || !ok) {
			best, ok = d, true
			if start <= c.Offset {
				nearest = start
			}
		}
	}
	return best, ok
}

// narrowToDependencies moves the findings about a library app's Dependencies in open files
// from the start of the app to the option dependencies.NAME.
func narrowToDependencies(all []Finding, findText func(Finding) *Text) []Finding {
	outlines := map[*Text]*outline.Node{}
	for i, f := range all {
		c := Cursor{File: f.Pos.File, Text: findText(f)}
		if c.Text == nil || !strings.HasPrefix(f.Object, api.DependencyKind.Kind+".") || outline.Detect(c.File) == outline.YAML {
			continue
		}
		if outlines[c.Text] == nil {
			outlines[c.Text] = c.scan()
		}
		app := outlines[c.Text].Find(c.Text.Offset(f.Pos))
		if options := listDependencyOptions(app, f.Object); len(options) == 1 {
			all[i].Pos = c.Text.Position(c.File, cmp.Or(options[0].FindChild("service"), options[0]).Start)
		}
	}
	return all
}

// listDependencyOptions returns the fields dependencies.NAME below n that may make an object.
func listDependencyOptions(n *outline.Node, object string) (found []*outline.Node) {
	for _, c := range n.Children {
		if c.IsField() && strings.HasSuffix(object, "-"+c.Name) && hasSuffix(c.Path(nil), "dependencies", "") {
			found = append(found, c)
		} else {
			found = append(found, listDependencyOptions(c, object)...)
		}
	}
	return found
}

// findProviderKey returns the zero key for an external host.
func findProviderKey(o object.Object) object.Key {
	d, err := api.Decode[api.Dependency](o)
	if err != nil {
		return object.Key{}
	}
	switch t := d.Spec.Target; {
	case t.Service != nil:
		return api.Service.Key(cmp.Or(t.Service.Namespace, o.Namespace()), t.Service.Name)
	case t.Use != "":
		return api.ServiceInstanceKind.Key(o.Namespace(), t.Use)
	case t.Offer != nil:
		return api.OfferKind.Key(cmp.Or(t.Offer.Namespace, o.Namespace()), t.Offer.Name)
	}
	return api.ServiceClassKind.Key("", d.Spec.Target.Class)
}
