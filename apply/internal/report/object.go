package report

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/phrase"
	"github.com/writ-dev/writ/internal/visible"
)

// printChanges shows what is removed, then the access, then what is written.
func (p report) printChanges(out *printer) {
	var removed, written []plan.ObjectPlan
	generated := 0
	for _, o := range p.Objects {
		o.Why = strings.Trim(strings.Join(append([]string{o.Why}, p.reasons[o.Key]...), "; "), "; ")
		if !p.Details {
			o.Changes = slices.DeleteFunc(slices.Clone(o.Changes), plan.FieldChange.IsGenerated)
		}

		switch {
		case p.isCounted(o):
			if !lower.IsGenerated(o.GetBase(), o.Object) && o.Action != plan.Keep { // the access has the count of policies
				generated++
			}
		case isPrintedFirst(o):
			removed = append(removed, o)
		case isPrintedLater(o) && !p.onlyRenames(o):
			written = append(written, o)
		}
	}

	stopped := p.FindStep(plan.StepStop, plan.PhasePrepare).Stopped
	out.endSection(len(stopped)+len(removed) > 0)
	for _, h := range stopped {
		out.line(red, "  - %s: this hook is still running; it is deleted first", h.Key)
	}
	for _, o := range removed {
		out.object(o, nil)
	}

	p.printAccess(out)
	out.endSection(len(written)+generated+len(p.Finished)+len(p.DeleteHooks) > 0)
	p.printObjects(out, written)
	if generated > 0 {
		out.line("", "  and %s; --details lists all", phrase.Count(generated, "generated object"))
	}

	for _, k := range p.Finished {
		out.line("", "  = %s: removed after its TTL; it runs again when its document changes", k)
	}
	for _, h := range p.DeleteHooks {
		switch h.Action {
		case plan.Create:
			out.line(green, "  + %s: added as a delete hook", h.Key)
		case plan.Delete:
			out.line(red, "  - %s: removed as a delete hook", h.Key)
		default:
			out.line(yellow, "  ~ %s: changed as a delete hook", h.Key)
		}
	}
}

// countKeptCopies counts the generated objects that stay for rollbacks, which a plan does not list.
func (p report) countKeptCopies() (n int) {
	for _, o := range p.Objects {
		if o.Action == plan.Keep && p.isCounted(o) {
			n++
		}
	}
	return n
}

// isCounted reports whether a change of a generated object is only counted. One that could lose
// anything, or that takes an object over, is listed.
func (p report) isCounted(o plan.ObjectPlan) bool {
	isRoutine := o.Action == plan.Create || o.Action == plan.Update || o.Action == plan.Delete && len(o.Cascade) == 0 || o.RetainedFor > 0
	return !p.Details && o.Generated && isRoutine && !o.Adopted && o.DataLoss == ""
}

// PrintObjects writes the objects that are created, changed or kept, as [Print] does.
func PrintObjects(w io.Writer, objects []plan.ObjectPlan, colour bool) error {
	out := &printer{colour: colour}
	for _, o := range objects {
		if o.Action != plan.Unchanged {
			out.object(o, nil)
		}
	}

	_, err := io.WriteString(w, out.text.String())
	return err
}

func isPrintedFirst(o plan.ObjectPlan) bool {
	return o.Action == plan.Delete || o.Action == plan.Replace || o.Action == plan.Orphan || o.Action == plan.Keep
}

func isPrintedLater(o plan.ObjectPlan) bool {
	return o.Action == plan.Create || o.Action == plan.Update || o.IsOnlyTaken()
}

// onlyRenames reports whether the line of printRename says all that happens to an object.
func (p report) onlyRenames(o plan.ObjectPlan) bool {
	return p.Rename != nil && o.Action == plan.Unchanged && o.From == p.Namespace+"/"+p.Rename.From
}

// printObjects shows created and updated objects. Those to which the same
// happens, as when one definition is used by many, are shown together.
func (p report) printObjects(out *printer, written []plan.ObjectPlan) {
	type group struct {
		first plan.ObjectPlan
		more  []string
	}
	var order []*group
	same, replaced := map[string]*group{}, map[object.Key]plan.ObjectPlan{}
	for _, o := range p.Objects {
		if stem, ok := display.TrimHash(o.Key); ok && o.Action == plan.Delete && o.Base != nil {
			replaced[stem] = o
		}
	}
	for _, o := range written {
		if stem, ok := display.TrimHash(o.Key); ok && o.Action == plan.Create && replaced[stem].Base != nil {
			o = compareWith(o, replaced[stem])
		}
		id := describeLikeness(o)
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
func compareWith(o, old plan.ObjectPlan) plan.ObjectPlan {
	o.Why = "replaces " + old.Key.Name
	for _, c := range diff.Compare(api.ConfigMap, old.Base.Object.Tree(), o.Object.Tree()) {
		if !diff.Contains(".metadata", c.Path) {
			o.Changes = append(o.Changes, plan.FieldChange{Change: manifest.MaskChange(old.Base.Mask, c)})
		}
	}
	return o
}

// describeLikeness is equal for objects that change alike, and empty for one that is
// shown by itself.
func describeLikeness(o plan.ObjectPlan) string {
	if o.Action != plan.Update || len(o.Changes) == 0 || o.From != "" || o.DataLoss != "" {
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

// object shows one object, and the names of others to which the same happens.
func (out *printer) object(o plan.ObjectPlan, more []string) {
	mark, colour := "~", yellow
	switch o.Action {
	case plan.Create:
		mark, colour = "+", green
	case plan.Delete:
		mark, colour = "-", red
	case plan.Replace:
		mark, colour = "±", red
	case plan.Orphan:
		mark, colour = "o", yellow
	case plan.Keep, plan.Unchanged:
		mark, colour = "=", ""
	}
	why := ""
	if o.Why != "" {
		why = ": " + o.Why
	}
	if o.Action == plan.Replace {
		why = " deleted and recreated" + why
	}
	out.line(colour, "  %s %s%s%s", mark, o.Key, why, display.FormatPosition(o.Pos))
	if len(more) > 0 {
		out.line("", "    the same in %d more: %s", len(more), display.ListSome(more))
	}
	for _, c := range alignChanges(o) {
		// What a controller noted on the old object goes with it, as its status does.
		if o.Action == plan.Replace && c.New == nil && c.By != nil && c.By.Manager == api.ManagerSystem {
			continue
		}
		by := ""
		if c.By != nil {
			by = "  set by " + manifest.FormatOwner(*c.By)
		}
		if flag := display.FindFlag(o.MaskBase(), c.Change); flag != "" {
			out.line("", "      after %s:", flag)
		}
		origin := display.FormatPosition(c.Pos)
		if c.IsDefault || c.IsGenerated() {
			origin = "  (Writ's default)"
		}
		out.printChange("", "      ", c.Change, origin+by)
	}
	if len(o.Lost) > 0 {
		out.line(red, "      lost: %s", strings.Join(o.Lost, ", "))
	}
	if len(o.Cascade) > 0 {
		out.line(red, "      also deletes: %s", phrase.JoinFirst(manifest.FormatKeys(o.Cascade), 8))
	}
	if o.Disruption != "" {
		out.line(red, "      %s", o.Disruption)
	}
}

// alignChanges returns the changes as they are displayed.
func alignChanges(o plan.ObjectPlan) []plan.FieldChange {
	changes := make([]diff.Change, len(o.Changes))
	for i, c := range o.Changes {
		changes[i] = c.Change
	}
	var out []plan.FieldChange
	for _, c := range display.AlignLists(o.MaskBase(), changes) {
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

// maxWholeLines bounds the lines printed for a value that is added or removed whole.
const maxWholeLines = 50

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
		out.line(diffColours[line[0]], "        %s", visible.Truncate(line, display.MaxLine))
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

// maxRollouts is how many workloads are listed.
const maxRollouts = 20

// printRollouts shows which pods start and stop, and what they ask for.
func (p report) printRollouts(out *printer) {
	rollouts := slices.DeleteFunc(slices.Clone(p.Rollouts), func(r plan.Rollout) bool {
		hasHiddenCause := r.Starts > 0 && r.Stops > 0 && (r.Path == "" || len(r.Sources) > 0 || r.Provisioned)
		return !hasHiddenCause && !p.Details // the lines of the object say the rest
	})
	if len(rollouts) > 0 {
		out.line("", "pods:")
	}
	for i, r := range rollouts {
		if i == maxRollouts {
			out.line("", "    and %d more workloads", len(rollouts)-i)
			break
		}
		text := ""
		switch {
		case r.PerNode:
			text = "starts one pod on each eligible node"
		case r.Starts > 0 && r.Stops > 0 && r.Provisioned:
			text = "the provisioned instance restarts, because " + p.describeCause(r)
		case r.Starts > 0 && r.Stops > 0:
			text = fmt.Sprintf("replaces %s with %d, because %s", phrase.Count(r.Stops, "pod"), r.Starts, p.describeCause(r))
		case r.Starts > 0:
			text = "starts " + phrase.Count(r.Starts, "pod")
		default:
			text = "stops " + phrase.Count(r.Stops, "pod")
		}
		out.line("", "    %s: %s", r.Key, text)
	}
	if !p.Details {
		return
	}
	for _, c := range p.Capacity {
		out.line("", "    %s requests: %s -> %s", c.Resource, c.Before, c.After)
	}
}

// describeCause says why a workload's pods are replaced.
func (p report) describeCause(r plan.Rollout) string {
	if r.Rebound {
		return "the variables of its Dependencies change"
	}

	var causes []string
	if r.Path != "" {
		causes = append(causes, r.Path)
	}

	hasOtherDependencies := false
	for _, o := range p.Objects {
		if o.Key != r.Key {
			continue
		}

		for _, c := range o.Changes {
			if c.IsWrittenInTemplate() && c.Path != r.Path {
				causes = append(causes, c.Path)
			}
			hasOtherDependencies = hasOtherDependencies || c.IsAnnotation(api.AnnotationVariables)
		}
	}

	causes = append(manifest.FormatKeys(r.Sources), causes...)
	switch {
	case len(causes) == 0 && hasOtherDependencies:
		return "its Dependencies change"
	case len(causes) == 0:
		return "values that it reads have changed"
	case len(causes) == 1:
		return causes[0] + " changes" + display.FormatPosition(r.Pos)
	}
	return display.ListSome(causes) + " change"
}

// ListDifferences describes how the live objects differ from the documents, with one line
// for each missing object, extra object and differing field. It omits Secret values.
func ListDifferences(p *plan.Plan) []string {
	var all []string
	for _, o := range p.Objects {
		switch o.Action {
		case plan.Create:
			all = append(all, o.Key.String()+" is missing")
		case plan.Delete, plan.Orphan:
			all = append(all, o.Key.String()+" is not in the documents")
		}
		for _, c := range alignChanges(o) {
			if secret.Is(o.Key) {
				all = append(all, fmt.Sprintf("%s %s differs from the documents", o.Key, c.Path))
				continue
			}
			by := ""
			if c.By != nil {
				by = ", set by " + manifest.FormatOwner(*c.By)
			}
			texts := display.Contrast("absent", c.Old, c.New)
			all = append(all, visible.Escape(fmt.Sprintf("%s %s is %s, not %s%s", o.Key, c.Path, texts[0], texts[1], by)))
		}
	}
	return all
}

// ListChanges returns a line for each object that p changes and for each canary and
// hook that it runs. The lines name fields but omit their values. Creations come last,
// because they are the least risky.
func ListChanges(p *plan.Plan) []string {
	var lines, created []string
	for _, o := range p.Objects {
		if o.Action == plan.Unchanged || o.Action == plan.Keep {
			continue
		}
		var paths []string
		for _, c := range alignChanges(o) {
			paths = append(paths, c.Path)
		}
		line := fmt.Sprintf("%s %s", o.Action, o.Key)
		if len(paths) > 0 {
			line += ": " + display.ListSome(slices.Compact(paths))
		}
		if o.Action == plan.Create {
			created = append(created, visible.Escape(line))
		} else {
			lines = append(lines, visible.Escape(line))
		}
	}
	for _, s := range p.Steps {
		for _, h := range s.Stopped {
			lines = append(lines, "stop the hook "+h.Key.String())
		}
		for _, c := range s.Canaries {
			lines = append(lines, "run the canary of "+c.Key.String())
		}
		for _, h := range s.Hooks {
			lines = append(lines, fmt.Sprintf("run the %s hook %s", s.Phase, h.Key))
		}
	}
	return append(lines, created...)
}
