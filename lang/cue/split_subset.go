package cue

import (
	"slices"
	"strings"

	"cuelang.org/go/cue"
	"cuelang.org/go/cue/build"

	"github.com/writ-dev/writ/lang/cue/internal/fieldgraph"
	"github.com/writ-dev/writ/lang/diag"
)

// dividedPackage is a loaded package whose parts can be evaluated apart.
type dividedPackage struct {
	loader     *loader
	context    *cue.Context
	instance   *build.Instance
	graph      *fieldgraph.Graph
	references *referenceIndex
}

// divide analyzes a package. It returns nil and the reason if it has no parts.
func (l *loader) divide(c *cue.Context, inst *build.Instance) (*dividedPackage, diag.Note) {
	graph, obstacle := fieldgraph.New(inst, graphSource{l, map[*build.Instance]string{}})
	if obstacle != nil {
		return nil, describeObstacle(obstacle)
	}
	return &dividedPackage{loader: l, context: c, instance: inst, graph: graph, references: &referenceIndex{loader: l}}, diag.Note{}
}

func describeObstacle(o *fieldgraph.Obstacle) diag.Note {
	if o == nil {
		return diag.Note{}
	}
	return diag.Note{Pos: position(o.Pos), Text: o.Reason}
}

// subset is the value of a package that was pruned to some parts and what they refer to.
type subset struct {
	*dividedPackage
	pruned *build.Instance
	value  cue.Value
	// covered are the parts that value has completely.
	covered []*fieldgraph.Part
}

func (d *dividedPackage) evaluate(parts []*fieldgraph.Part, extent fieldgraph.Extent) subset {
	pruned := d.graph.Prune(parts, extent)
	defer pruned.Restore()

	inst := *d.instance
	inst.Files = pruned.Files
	return subset{d, &inst, d.loader.build(d.context, &inst), pruned.Covered}
}

// release makes the value unusable.
func (s subset) release() { forgetInstance(s.context, s.pruned) }

// hasConflict reports whether anything is wrong, as opposed to only incomplete. That may
// change the values of other fields without failing them.
func hasConflict(v cue.Value) bool { return v.Validate() != nil }

// selectParts returns the value with only the given parts, in their containers.
func (s subset) selectParts(parts ...*fieldgraph.Part) cue.Value {
	isSelected := map[*fieldgraph.Part]bool{}
	isEntered := map[*fieldgraph.Part]bool{}
	for _, p := range parts {
		isSelected[p] = true
		for ; p != nil; p = p.Container() {
			isEntered[p] = true
		}
	}
	return filterContainer(s.value, s.graph.Parts()[0], isSelected, isEntered)
}

// omitParts returns the value without the given parts.
func (s subset) omitParts(parts []*fieldgraph.Part) cue.Value {
	others := slices.Clone(s.graph.Parts())
	for _, p := range parts {
		others[p.Index] = nil
	}
	return s.selectParts(slices.DeleteFunc(others, func(p *fieldgraph.Part) bool { return p == nil })...)
}

// filterContainer returns a shallow copy of an evaluated struct with fewer fields.
func filterContainer(v cue.Value, rest *fieldgraph.Part, isSelected, isEntered map[*fieldgraph.Part]bool) cue.Value {
	return filterFields(v, func(field vertex) coreNode {
		part := rest.FindMember(field.name(), field.isRegular())
		switch {
		case part != rest && part.IsRest && isEntered[part]:
			return findNode(filterContainer(field.toValue(), part, isSelected, isEntered))
		case isSelected[part]:
			return field.node
		}
		return nil
	})
}

// findLateConflict finds a selection of a missing field from a closed struct outside of v.
// For CUE that is a conflict if any field has had the struct evaluated before, and only
// incomplete otherwise, which a hidden field may be.
func findLateConflict(v cue.Value) (pos diag.Position, isFound bool) {
	for failure := range listClosedFailures(v) {
		format, _ := failure.Msg()
		pos := position(failure.Position())
		if strings.HasPrefix(format, "undefined field") && !foreign(pos.File) {
			return pos, true
		}
	}
	return diag.Position{}, false
}
