package project

import (
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/structural"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/internal/schema"
	"github.com/writ-dev/writ/render/why"
)

func hasUnknowns(p why.Rendering) bool { return isFollowed(p) || p.Bundle.CheckCharts() != nil }

// newUnknownFilter returns a function that reports whether a finding is about a value
// that only the cluster knows.
func newUnknownFilter(e Environment) func(diag.Diagnostic) bool {
	documents := map[string]render.Document{}
	for _, p := range e.Programs {
		for _, d := range p.Bundle.Documents {
			if hasUnknowns(p) && lang.HasUnknown(string(d.Object.JSON())) {
				documents[d.Object.Key().String()] = d
			}
		}
	}
	return func(f diag.Diagnostic) bool {
		d, ok := documents[f.Object]
		if !ok || f.Code == api.CodeUnknownField || f.Code == lang.CodeNotFollowed {
			return false
		}
		_, v, found := d.Origin.Concrete(f.Path)
		if found && f.Code == structural.CodeRule { // a rule may read any part of its object
			return lang.HasUnknown(string(v.AppendJSON(nil)))
		}
		return lang.HasUnknown(v.Text) || lang.HasUnknown(f.Message)
	}
}

// explainDroppedQuotes corrects the advice to quote a value that comes from a variable.
func (l *loader) explainDroppedQuotes(e Environment, report *check.Report) {
	for i := range report.Findings {
		f := &report.Findings[i]
		fix, _ := api.Problem{Code: f.Code, Hint: f.Hint}.Fix()
		needsQuotes := fix.Quote || f.Hint == api.QuoteSecret
		if f.Code != api.CodeType || !needsQuotes || !slices.ContainsFunc(e.Programs, isFollowed) {
			continue
		}
		data, _ := lang.ReadSource(l.root.FS(), f.Pos.File) // then the advice stays
		if lines := strings.Split(string(data), "\n"); f.Pos.Line > 0 && f.Pos.Line <= len(lines) && strings.Contains(lines[f.Pos.Line-1], "${") {
			f.Fix, f.Hint = nil, `kustomize drops the quotes around a variable: write ${QUOTE}${NAME}${QUOTE}, and define QUOTE as '"'`
		}
	}
}

// DropUnknown returns e without the fields whose values are unknown at render time and
// would make a built-in object fail to decode, such as a replica count substituted from
// an encrypted Secret. It does not modify e.
func (e Environment) DropUnknown() Environment {
	if !slices.ContainsFunc(e.Programs, hasUnknowns) {
		return e
	}
	e.Bundle = new(*e.Bundle)
	e.Documents = slices.Clone(e.Documents)
	for i, d := range e.Documents {
		k, isBuiltIn := schema.Lookup(d.Object.APIVersion(), d.Object.Kind())
		if !isBuiltIn || !lang.HasUnknown(string(d.Object.JSON())) {
			continue
		}
		v, _ := lang.ParseJSON("", d.Object.JSON()) // it is canonical
		for _, p := range schema.Check(k, d.Object).Problems {
			at, value, _ := render.NewOrigin(diag.Position{}, "", v).Concrete(p.Path)
			if elements, ok := lang.SplitPath(at); ok && p.Code != api.CodeUnknownField && lang.HasUnknown(value.Text) {
				v = dropField(v, elements)
			}
		}
		e.Documents[i].Object = object.Known(v.AppendJSON(nil), d.Object.APIVersion(), d.Object.Key())
	}
	return e
}

// dropField removes the member at a path. It leaves an item of a list, and what
// identifies the object.
func dropField(v lang.Value, path []lang.Element) lang.Value {
	switch step := path[0]; {
	case v.Kind == lang.List && len(path) > 1:
		v.Items[step.Index] = dropField(v.Items[step.Index], path[1:])
	case v.Kind != lang.Object || lang.JoinPath(path) == ".metadata.name" || lang.JoinPath(path) == ".metadata.namespace":
	case len(path) > 1:
		return v.With(step.Name, dropField(v.Get(step.Name), path[1:]))
	default:
		return v.Without(step.Name)
	}
	return v
}
