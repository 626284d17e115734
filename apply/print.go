package apply

import (
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/phrase"
	"github.com/writ-dev/writ/lang/diag"
)

// The ANSI colours of a printed plan.
const (
	green  = "\x1b[32m"
	yellow = "\x1b[33m"
	red    = "\x1b[31m"
	reset  = "\x1b[0m"
)

// Print writes p to w in human-readable form: the objects that are created, changed and
// deleted, field by field with source positions, and the connections that open and
// close. If colour is true, the output has ANSI colour codes.
func (p *Plan) Print(w io.Writer, colour bool) error {
	out := &printer{colour: colour}
	back := ""
	if p.Rollback > 0 {
		back = fmt.Sprintf(", back to revision %d", p.Rollback)
	}
	out.line("", "release %s/%s%s: %s", p.Namespace, p.Release, back, p.summary())
	if p.ClusterName != "" {
		out.line("", "cluster: %s", p.ClusterName)
	}
	p.printRename(out)
	p.printRisks(out)
	p.printProviders(out)
	for _, h := range p.StoppedHooks {
		out.line(red, "  - %s: this hook is still running; it is deleted first", h.Key)
	}
	for _, o := range p.Objects {
		if o.isPrintedFirst() {
			out.object(o, nil)
		}
	}
	before := out.text.Len()
	p.printAccess(out)
	if out.text.Len() > before && slices.ContainsFunc(p.Objects, ObjectPlan.isPrintedLater) {
		out.line("", "objects:")
	}
	p.printObjects(out)
	for _, k := range p.Finished {
		out.line("", "  = %s: removed after its TTL; it runs again when its document changes", k)
	}
	for _, k := range p.DeleteHooks {
		out.line(yellow, "  ~ %s: added, changed or removed as a delete hook", k)
	}
	p.printStages(out)
	p.printClosures(out)
	p.printUnusedClaims(out)
	p.printRollouts(out)
	p.printConflicts(out)
	p.printDrift(out)
	for _, line := range p.describeImages() {
		out.line("", "image: %s", line)
	}
	for _, warning := range groupWarnings(p.Warnings) {
		out.line(yellow, "warning: %s", warning)
	}

	_, err := io.WriteString(w, out.text.String())
	return err
}

// PrintObjects writes the objects that are created, changed or kept, as [Plan.Print] does.
func PrintObjects(w io.Writer, objects []ObjectPlan, colour bool) error {
	out := &printer{colour: colour}
	for _, o := range objects {
		if o.Action != Unchanged {
			out.object(o, nil)
		}
	}

	_, err := io.WriteString(w, out.text.String())
	return err
}

func (p *Plan) summary() string {
	var parts []string
	for _, s := range []struct {
		action Action
		text   string
	}{
		{Create, "to create"}, {Update, "to change"}, {Replace, "to replace"}, {Delete, "to delete"}, {Orphan, "to orphan"}, {Keep, "kept"}, {Unchanged, "unchanged"},
	} {
		if n := p.Count(s.action); n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", n, s.text))
		}
	}
	if n := len(p.StoppedHooks); n > 0 {
		parts = append(parts, fmt.Sprintf("%d to stop", n))
	}
	pre, post := p.findHookPhases()
	if n := len(p.ListHooks(pre)) + len(p.ListHooks(post)); n > 0 {
		parts = append(parts, fmt.Sprintf("%d to run", n))
	}
	switch {
	case len(parts) == 0:
		return "nothing to do"
	case p.Empty() && p.Record == nil && len(p.describeImages()) > 0:
		return strings.Join(parts, ", ") + "; only images are sent"
	case p.Empty() && p.Record == nil:
		return strings.Join(parts, ", ") + "; nothing to do"
	case p.Empty():
		return strings.Join(parts, ", ") + "; only the release's record changes"
	}
	return strings.Join(parts, ", ")
}

// printer collects the lines of a plan.
type printer struct {
	text   strings.Builder
	colour bool
}

func (out *printer) line(colour, format string, args ...any) {
	text := display.Escape(fmt.Sprintf(format, args...))
	if out.colour && colour != "" {
		text = colour + text + reset
	}
	out.text.WriteString(text + "\n")
}

// at is a position, as the last thing on a line.
func at(pos diag.Position) string {
	if !pos.IsValid() {
		return ""
	}
	return "  (" + pos.String() + ")"
}

func (o ObjectPlan) isPrintedFirst() bool {
	return o.Action == Delete || o.Action == Replace || o.Action == Orphan || o.Action == Keep
}

func (o ObjectPlan) isPrintedLater() bool {
	return o.Action == Create || o.Action == Update || o.onlyTaken()
}

// printObjects shows created and updated objects. Those to which the same
// happens, as when one definition is used by many, are shown together.
func (p *Plan) printObjects(out *printer) {
	type group struct {
		first ObjectPlan
		more  []string
	}
	var order []*group
	same, replaced := map[string]*group{}, map[object.Key]ObjectPlan{}
	for _, o := range p.Objects {
		if stem, ok := display.TrimHash(o.Key); ok && o.Action == Delete && o.Base != nil {
			replaced[stem] = o
		}
	}
	for _, o := range p.Objects {
		if !o.isPrintedLater() || p.onlyRenames(o) {
			continue
		}
		if stem, ok := display.TrimHash(o.Key); ok && o.Action == Create && replaced[stem].Base != nil {
			o = o.compareWith(replaced[stem])
		}
		id := o.likeness()
		if g := same[id]; g != nil && id != "" {
			g.more = append(g.more, o.Key.String())
			continue
		}
		g := &group{first: o}
		order, same[id] = append(order, g), g
	}
	for _, g := range order {
		out.object(g.first, g.more)
	}
}

// compareWith adds to a new ConfigMap how its content differs from that of the one it replaces.
func (o ObjectPlan) compareWith(old ObjectPlan) ObjectPlan {
	o.Why = "replaces " + old.Key.Name
	for _, c := range diff.Compare(api.ConfigMap, old.Base.Object.Tree(), o.Object.Tree()) {
		if !diff.Contains(".metadata", c.Path) {
			o.Changes = append(o.Changes, FieldChange{Change: maskChange(old.Base.mask, c)})
		}
	}
	return o
}

// likeness is equal for objects that change alike, and empty for one that is
// shown by itself.
func (o ObjectPlan) likeness() string {
	if o.Action != Update || len(o.Changes) == 0 || o.From != "" || o.DataLoss != "" {
		return ""
	}
	alike := []any{o.Key.Group, o.Key.Kind, o.Why}
	for _, c := range o.Changes {
		by := ""
		if c.By != nil {
			by = c.By.Manager
		}
		alike = append(alike, c.Change, by)
	}
	b, err := object.Marshal(alike)
	if err != nil {
		return ""
	}
	return string(b)
}

// printRollouts shows which pods start and stop, and what they ask for.
func (p *Plan) printRollouts(out *printer) {
	if len(p.Rollouts) > 0 {
		out.line("", "pods:")
	}
	for i, r := range p.Rollouts {
		if i == maxRollouts {
			out.line("", "    and %d more workloads", len(p.Rollouts)-i)
			break
		}
		text := ""
		switch {
		case r.PerNode:
			text = "starts one pod on each eligible node"
		case r.Starts > 0 && r.Stops > 0 && r.Provisioned:
			text = "the provisioned instance restarts, because " + r.Path + " changes"
		case r.Rebound:
			text = fmt.Sprintf("replaces %s with %d, because the variables of its Dependencies change", phrase.Count(r.Stops, "pod"), r.Starts)
		case r.Starts > 0 && r.Stops > 0:
			text = fmt.Sprintf("replaces %s with %d, because %s changes%s", phrase.Count(r.Stops, "pod"), r.Starts, r.Path, at(r.Pos))
		case r.Starts > 0:
			text = "starts " + phrase.Count(r.Starts, "pod")
		default:
			text = "stops " + phrase.Count(r.Stops, "pod")
		}
		out.line("", "    %s: %s", r.Key, text)
	}
	for _, c := range p.Capacity {
		out.line("", "    %s requests: %s -> %s", c.Resource, c.Before, c.After)
	}
}

// maxRollouts is how many workloads are listed.
const maxRollouts = 20

// object shows one object, and the names of others to which the same happens.
func (out *printer) object(o ObjectPlan, more []string) {
	mark, colour := "~", yellow
	switch o.Action {
	case Create:
		mark, colour = "+", green
	case Delete:
		mark, colour = "-", red
	case Replace:
		mark, colour = "±", red
	case Orphan:
		mark, colour = "o", yellow
	case Keep, Unchanged:
		mark, colour = "=", ""
	}
	why := ""
	if o.Why != "" {
		why = ": " + o.Why
	}
	if o.Action == Replace {
		why = " deleted and recreated" + why
	}
	out.line(colour, "  %s %s%s%s", mark, o.Key, why, at(o.Pos))
	if len(more) > 0 {
		out.line("", "    the same in %d more: %s", len(more), display.ListSome(more))
	}
	for _, c := range o.alignChanges() {
		// What a controller noted on the old object goes with it, as its status does.
		if o.Action == Replace && c.New == nil && c.By != nil && c.By.Manager == api.ManagerSystem {
			continue
		}
		by := ""
		if c.By != nil {
			by = "  set by " + ownerText(*c.By)
		}
		if flag := display.FindFlag(o.maskBase(), c.Change); flag != "" {
			out.line("", "      after %s:", flag)
		}
		out.printChange("", "      ", c.Change, at(c.Pos)+by)
	}
	if len(o.Lost) > 0 {
		out.line(red, "      lost: %s", strings.Join(o.Lost, ", "))
	}
	if len(o.Cascade) > 0 {
		out.line(red, "      also deletes: %s", cascadeText(o.Cascade))
	}
	if o.Disruption != "" {
		out.line(red, "      %s", o.Disruption)
	}
}

// printConflicts shows what keeps the plan from being applied.
func (p *Plan) printConflicts(out *printer) {
	if len(p.Conflicts) > 0 {
		out.line(red, "conflicts:")
	}
	for _, c := range p.Conflicts {
		live, wanted := c.formatValues()
		out.line(red, "  ! %s %s: %s was set by %s; the documents want %s%s", c.Key, c.Path, live, ownerText(c.By), wanted, at(c.Pos))
	}
}

// printDrift counts how the live objects have moved away from what was applied,
// and shows what somebody edited and, where they are in the plan, defaults.
func (p *Plan) printDrift(out *printer) {
	count := map[Class]int{DefaultedField: p.Defaulted}
	for _, d := range p.Drift {
		if d.Class != DefaultedField {
			count[d.Class]++
		}
	}
	if listed := len(p.Drift) - count[Edited] - count[Controlled]; count[Edited]+listed > 0 {
		out.line("", "drift: %d edited, %d owned by controllers, %d defaulted", count[Edited], count[Controlled], count[DefaultedField])
	}
	for _, d := range p.alignDrift() {
		by := ""
		if d.By != nil {
			by = "  set by " + ownerText(*d.By)
		}
		switch d.Class {
		case Edited:
			out.printChange(yellow, "  ~ "+d.Key.String()+" ", diff.Change{Path: d.Path, Old: d.Applied, New: d.Live}, by)
		case DefaultedField:
			out.line("", "    %s %s: %s, by default", d.Key, d.Path, display.FormatValue(d.Live))
		}
	}
}

// cascadeText names the first objects and counts the rest.
func cascadeText(keys []object.Key) string {
	var names []string
	for _, k := range keys {
		names = append(names, k.String())
	}
	return phrase.JoinFirst(names, 8)
}

// objectWarning splits a warning that starts with an object's key.
var objectWarning = regexp.MustCompile(`(?s)^([A-Z]\S* \S+?)(:? .*)$`)

// groupWarnings merges the warnings that differ only in their object, at the place of the first.
func groupWarnings(warnings []string) (lines []string) {
	type group struct {
		line    int
		objects []string
	}
	groups, seen := map[string]*group{}, map[string]bool{}
	for _, warning := range warnings {
		if seen[warning] {
			continue
		}
		seen[warning] = true
		if m := objectWarning.FindStringSubmatch(warning); m != nil {
			if g := groups[m[2]]; g != nil {
				g.objects = append(g.objects, m[1])
				lines[g.line] = fmt.Sprintf("each of %d objects (%s)%s", len(g.objects), display.ListSome(g.objects), m[2])
				continue
			}
			groups[m[2]] = &group{len(lines), []string{m[1]}}
		}
		lines = append(lines, warning)
	}
	return lines
}
