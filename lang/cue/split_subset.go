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

// compile reports the errors of a package that need no evaluation, such as an unknown name.
// CUE's API has no other way to compile without evaluating.
func compile(c *cue.Context, inst *build.Instance) error {
	own := *inst
	defer forgetInstance(c, &own)

	if _, err := c.Encode(true).Core().R.Build(nil, &own); err != nil {
		return err
	}
	return nil
}

// forgetInstance frees the syntax and value of an instance, which a context keeps forever.
func forgetInstance(c *cue.Context, inst *build.Instance) {
	small := c.Encode(true).Core()
	if root := small.R.LoadInstance(inst); root != nil {
		*root = *small.V
	}
	*inst = build.Instance{}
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
	return subset{d, &inst, d.context.BuildInstance(&inst), pruned.Covered}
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
	core := v.Core()
	original := core.V.DerefValue()

	filtered := *original
	filtered.Label = core.V.Label
	filtered.Arcs = nil

	for _, arc := range original.Arcs {
		if arc.Label.IsLet() {
			continue
		}

		var part *fieldgraph.Part
		if arc.Label.IsString() {
			part = rest.FindMember(arc.Label.StringValue(core.R), true)
		} else {
			part = rest.FindMember(arc.Label.IdentString(core.R), false)
		}

		switch {
		case part != rest && part.IsRest && isEntered[part]:
			filtered.Arcs = append(filtered.Arcs, filterContainer(exposed(v, arc), part, isSelected, isEntered).Core().V)
		case isSelected[part]:
			filtered.Arcs = append(filtered.Arcs, arc)
		}
	}
	return exposed(v, &filtered)
}

// findLateConflict finds a selection of a missing field from a closed struct outside of v.
// For CUE that is a conflict if any field has had the struct evaluated before, and only
// incomplete otherwise, which a hidden field may be.
func findLateConflict(v cue.Value) (pos diag.Position, isFound bool) {
	nodes := slices.Clone(v.Core().V.Arcs)
	for i := 0; i < len(nodes); i++ {
		nodes = append(nodes, nodes[i].Arcs...)
	}

	for _, node := range nodes {
		failure := node.Bottom()
		if failure == nil || failure.Node == nil || failure.Err == nil || node.IsConstraint() {
			continue
		}

		format, _ := failure.Err.Msg()
		pos := position(failure.Err.Position())
		isSelection := strings.HasPrefix(format, "undefined field") && !foreign(pos.File)
		if isSelection && !failure.Node.IsOpenStruct() && !slices.Contains(nodes, failure.Node) {
			return pos, true
		}
	}
	return diag.Position{}, false
}

// countNodes returns the number of fields and items in a value, without shared ones.
func countNodes(v cue.Value) int {
	count := 1
	for pending := slices.Clone(v.Core().V.Arcs); len(pending) > 0; count++ {
		last := len(pending) - 1
		pending = append(pending[:last], pending[last].Arcs...)
	}
	return count
}
