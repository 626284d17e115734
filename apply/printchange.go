package apply

import (
	"strings"

	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/risk"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
)

// maxWholeLines bounds the lines printed for a value that is added or removed whole.
const maxWholeLines = 50

func (o ObjectPlan) baseObject() object.Object {
	if o.Base == nil {
		return object.Object{}
	}
	return o.Base.Object
}

// alignChanges returns the changes as they are displayed.
func (o ObjectPlan) alignChanges() []FieldChange {
	changes := make([]diff.Change, len(o.Changes))
	for i, c := range o.Changes {
		changes[i] = c.Change
	}
	var out []FieldChange
	for _, c := range display.AlignLists(o.maskBase(), changes) {
		shown := o.Changes[c.Source]
		if c.New == nil && c.Path == api.FieldPath(".metadata.annotations", api.AnnotationCanaryState) {
			continue // Writ's own bookkeeping
		}
		for _, shown.Change = range lower.ExplainChange(c.Change) {
			out = append(out, shown)
		}
	}
	return out
}

// alignDrift returns the drift as it is displayed. The plan holds only the live
// objects, so lists are aligned from the live to the applied state.
func (p *Plan) alignDrift() []Drift {
	live := map[object.Key]object.Object{}
	for _, o := range p.Objects {
		live[o.Key] = o.maskBase()
	}
	var out []Drift
	for rest := p.Drift; len(rest) > 0; {
		var undo []diff.Change
		for _, d := range rest {
			if d.Key != rest[0].Key || d.Class != rest[0].Class {
				break
			}
			undo = append(undo, diff.Change{Path: d.Path, Old: d.Live, New: d.Applied})
		}
		for _, c := range display.AlignLists(live[rest[0].Key], undo) {
			d := rest[c.Source]
			d.Path, d.Live, d.Applied = c.Path, c.Old, c.New
			out = append(out, d)
		}
		rest = rest[len(undo):]
	}
	return out
}

// printChange prints a change on one line, or as a line diff if it is long.
func (out *printer) printChange(colour, prefix string, c diff.Change, suffix string) {
	if display.FitsInline(c.Old, c.New) {
		out.line(colour, "%s%s: %s%s", prefix, c.Path, changeText(c), suffix)
		return
	}
	out.line(colour, "%s%s:%s", prefix, c.Path, suffix)
	lines := display.DiffValues(c.Old, c.New)
	for i, line := range lines {
		if i == maxWholeLines && (c.Old == nil || c.New == nil) {
			out.line("", "        … %d more lines; -o json shows all", len(lines)-i)
			break
		}
		out.line(diffColours[line[0]], "        %s", display.Truncate(line, display.MaxLine))
	}
}

var diffColours = map[byte]string{'+': green, '-': red}

// changeText is "old -> new", with what is absent left out.
func changeText(c diff.Change) string {
	switch {
	case c.Old == nil && strings.HasSuffix(c.Path, "]") && !strings.HasSuffix(c.Path, `"]`):
		return "added " + display.FormatValue(c.New)
	case c.Old == nil:
		return "set to " + display.FormatValue(c.New)
	case c.New == nil:
		return "removed, was " + display.FormatValue(c.Old)
	}
	return strings.Join(display.Contrast("", c.Old, c.New), " -> ")
}

// formatValues returns both sides of a conflict, reduced to where they differ.
func (c Conflict) formatValues() (live, wanted string) {
	texts := display.Contrast("absent", c.Live, c.Wanted)
	if c.Wanted == nil {
		return texts[0], "it removed"
	}
	return texts[0], texts[1]
}

// printAccess shows new RBAC rights, and the network access that opens or closes.
func (p *Plan) printAccess(out *printer) {
	rights, opened := p.listRisks(risk.DescribeNewRights), p.listRisks(risk.DescribeOpenedAccess)
	var generated lower.PolicySummary
	for o, next := range p.listOutcomes {
		generated.Add(o.baseObject(), next)
	}
	summary := generated.String()
	if len(rights) > 0 {
		out.line("", "new RBAC rights:")
	}
	for _, text := range rights {
		out.line(yellow, "  ! %s", text)
	}
	if len(opened)+len(p.Opened)+len(p.Closed) > 0 || summary != "" {
		out.line("", "access:")
	}
	for _, a := range p.Opened {
		if a.IsAnyPublicHost() {
			out.line(yellow, "  + %s%s", a.DescribeOpened(), at(a.Pos))
		}
	}
	for _, text := range opened {
		out.line(yellow, "  ! %s", text)
	}
	for _, a := range p.Opened {
		if a.IsAnyPublicHost() {
			continue
		}
		if a.Blocked != "" {
			out.line(yellow, "  ! %s%s", a.DescribeOpened(), at(a.Pos))
		} else {
			out.line(green, "  + %s%s", a.DescribeOpened(), at(a.Pos))
		}
	}
	for _, a := range p.Closed {
		out.line(red, "  - %s may no longer reach %s%s", a.FormatConsumer(), a.FormatTarget(), at(a.Pos))
	}
	if summary != "" {
		out.line("", "    %s", summary)
	}
	if n := len(p.RolloutPolicies); n > 0 {
		out.line("", "    until the release is ready, rollout policies (%d) keep open what its old pods can use", n)
	}
}

// listOutcomes yields the objects that the plan writes or deletes, with what they become.
func (p *Plan) listOutcomes(yield func(ObjectPlan, object.Object) bool) {
	for _, o := range p.Objects {
		var next object.Object
		switch o.Action {
		case Create, Update, Replace:
			next = o.Object
		case Delete:
		default:
			continue
		}
		if !yield(o, next) {
			return
		}
	}
}

func (p *Plan) listRisks(describe func(old, new object.Object) []string) []string {
	var lines []string
	for o, next := range p.listOutcomes {
		if lower.IsGenerated(o.baseObject(), next) {
			continue
		}
		for _, text := range describe(o.baseObject(), next) {
			lines = append(lines, o.Key.String()+" "+text+at(o.Pos))
		}
	}
	return lines
}
