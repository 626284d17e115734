// Package report writes a plan for people.
package report

import (
	"cmp"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/apply/internal/impact"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/visible"
)

// The ANSI colours of a printed plan.
const (
	green  = "\x1b[32m"
	yellow = "\x1b[33m"
	red    = "\x1b[31m"
	reset  = "\x1b[0m"
)

// Options say how a plan is printed.
type Options struct {
	// Colour adds ANSI colour codes.
	Colour bool
	// Details lists the generated objects and fields, the interim writes and the requested resources.
	Details bool
}

// report is a plan that is being printed.
type report struct {
	*plan.Plan
	Options
	// reasons has what the steps say about each object's write.
	reasons map[object.Key][]string
}

// Print writes a plan: its risks, the connections that open and close, and one line for each object
// that the user wrote, with its changed fields.
func Print(w io.Writer, planned *plan.Plan, o Options) error {
	p := report{Plan: planned, Options: o, reasons: map[object.Key][]string{}}
	for _, s := range p.Steps {
		for _, write := range s.Writes {
			if write.Why != "" && s.Kind != plan.StepWiden {
				p.reasons[write.Key] = append(p.reasons[write.Key], write.Why)
			}
		}
	}

	out := &printer{colour: o.Colour}
	for _, section := range []func(*printer){
		p.printTitle, p.printRename, p.printRisks, p.printProviders, p.printChanges, p.printSteps, p.printClosures,
		p.printUnusedClaims, p.printRollouts, p.printConflicts, p.printDrift, p.printNotes,
	} {
		section(out)
	}

	_, err := io.WriteString(w, out.text.String())
	return err
}

func (p report) printTitle(out *printer) {
	back := ""
	if p.Rollback > 0 {
		back = fmt.Sprintf(", back to revision %d", p.Rollback)
	}

	out.line("", "release %s/%s%s: %s", p.Namespace, p.Release, back, p.summarize())
	if p.ClusterName != "" {
		out.line("", "cluster: %s", p.ClusterName)
	}
}

func (p report) summarize() string {
	var parts []string
	for _, s := range []struct {
		action plan.Action
		text   string
	}{
		{plan.Create, "to create"}, {plan.Update, "to change"}, {plan.Replace, "to replace"}, {plan.Delete, "to delete"}, {plan.Orphan, "to orphan"}, {plan.Keep, "kept"}, {plan.Unchanged, "unchanged"},
	} {
		n := p.Count(s.action)
		if s.action == plan.Keep {
			n -= p.countKeptCopies()
		}
		if n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", n, s.text))
		}
	}
	if n := len(p.FindStep(plan.StepStop, plan.PhasePrepare).Stopped); n > 0 {
		parts = append(parts, fmt.Sprintf("%d to stop", n))
	}
	hooks := 0
	for _, s := range p.Steps {
		for _, h := range s.Hooks {
			if !h.HasPassed {
				hooks++
			}
		}
	}
	if hooks > 0 {
		parts = append(parts, fmt.Sprintf("%d to run", hooks))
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
	// isInSection says that the last lines have a heading other than that of the objects.
	isInSection bool
}

// beginSection prints a heading.
func (out *printer) beginSection(colour, heading string) {
	out.line(colour, "%s:", heading)
	out.isInSection = true
}

// endSection keeps objects, if any follow, from reading as a part of the section before them.
func (out *printer) endSection(hasObjects bool) {
	if out.isInSection && hasObjects {
		out.line("", "objects:")
		out.isInSection = false
	}
}

func (out *printer) line(colour, format string, args ...any) {
	text := visible.Escape(fmt.Sprintf(format, args...))
	if out.colour && colour != "" {
		text = colour + text + reset
	}
	out.text.WriteString(text + "\n")
}

func (p report) printRename(out *printer) {
	if p.Rename == nil {
		return
	}

	fate := "the old release's record and history are deleted"
	if len(p.Rename.Remaining) > 0 {
		fate = "the old release keeps:"
	}
	out.line(yellow, "rename: release %s becomes %s; %s", p.Rename.From, p.Release, fate)
	for _, k := range p.Rename.Remaining {
		out.line("", "  = %s", k)
	}
}

func (p report) printRisks(out *printer) {
	risks := impact.ListRisks(p.Plan)
	if len(risks) > 0 {
		out.beginSection(red, "risks")
	}

	for _, r := range risks {
		mark := "!"
		if r.Kind == plan.RiskDataLoss {
			mark = "! DATA LOSS:"
		}

		out.line(red, "  %s %s", mark, r.Text)
		for _, detail := range r.Details {
			out.line("", "      %s", detail)
		}

		if r.AcceptedBy != "" {
			out.line("", "      accepted by %s", r.AcceptedBy)
		} else {
			out.line("", "      needs consent: %s", plan.FormatAcceptFlags([]plan.Risk{r}))
		}
	}
}

func (p report) printProviders(out *printer) {
	if len(p.ProviderChanges) > 0 {
		out.beginSection("", "providers")
	}
	for _, c := range p.ProviderChanges {
		out.line(red, "  ! %s %s", c.Dependency, c.Describe())
	}
}

// shownKinds are the provisioned objects that stand for an instance.
var shownKinds = []string{api.Deployment.Kind, api.StatefulSet.Kind, api.PersistentVolumeClaim.Kind}

func (p report) printClosures(out *printer) {
	for _, c := range p.Closures {
		out.line("", "provisioned for %s:", cmp.Or(c.Instance, c.Dependency))
		namespace := c.FindHolder().Namespace
		for _, o := range c.Added {
			if slices.Contains(p.ReusedClaims, o.Key(namespace)) {
				out.line("", "    %s %s was retained from an earlier instance, and is used again", o.Kind, o.Name)
			} else if p.Details || slices.Contains(shownKinds, o.Kind) {
				out.line(green, "  + %s %s", o.Kind, o.Name)
			}
		}
		for _, o := range c.Released {
			switch {
			case o.Retained:
				out.line("", "    %s %s is retained", o.Kind, o.Name)
			case o.Kind == api.PersistentVolumeClaim.Kind:
				out.line(red, "  - %s %s, with its data", o.Kind, o.Name)
			default:
				out.line(red, "  - %s %s", o.Kind, o.Name)
			}
		}
	}
}

func (p report) printUnusedClaims(out *printer) {
	if len(p.UnusedClaims) > 0 {
		out.line("", "unused claims, which keep their data:")
	}
	for _, k := range p.UnusedClaims {
		out.line("", "    %s; to delete it: writ delete --claim %s -n %s%s", k, k.Name, k.Namespace, p.Target.FormatFlag())
	}
}

// printConflicts shows what keeps the plan from being applied.
func (p report) printConflicts(out *printer) {
	if len(p.Conflicts) > 0 {
		out.line(red, "conflicts:")
	}
	for _, c := range p.Conflicts {
		live, wanted := c.FormatValues()
		out.line(red, "  ! %s %s: %s was set by %s; the documents want %s%s", c.Key, c.Path, live, manifest.FormatOwner(c.By), wanted, display.FormatPosition(c.Pos))
	}
}

// printDrift counts how the live objects have moved away from what was applied,
// and shows what somebody edited and, where they are in the plan, defaults.
func (p report) printDrift(out *printer) {
	count := map[plan.Class]int{plan.DefaultedField: p.Defaulted}
	for _, d := range p.Drift {
		if d.Class != plan.DefaultedField {
			count[d.Class]++
		}
	}
	if listed := len(p.Drift) - count[plan.Edited] - count[plan.Controlled]; count[plan.Edited]+listed > 0 {
		out.line("", "drift: %d edited, %d owned by controllers, %d defaulted", count[plan.Edited], count[plan.Controlled], count[plan.DefaultedField])
	}
	for _, d := range p.alignDrift() {
		by := ""
		if d.By != nil {
			by = "  set by " + manifest.FormatOwner(*d.By)
		}
		switch d.Class {
		case plan.Edited:
			out.printChange(yellow, "  ~ "+d.Key.String()+" ", diff.Change{Path: d.Path, Old: d.Applied, New: d.Live}, by)
		case plan.DefaultedField:
			out.line("", "    %s %s: %s, by default", d.Key, d.Path, display.FormatValue(d.Live))
		}
	}
}

// alignDrift returns the drift as it is displayed. The plan holds only the live
// objects, so lists are aligned from the live to the applied state.
func (p report) alignDrift() []plan.Drift {
	live := map[object.Key]object.Object{}
	for _, o := range p.Objects {
		live[o.Key] = o.MaskBase()
	}
	var out []plan.Drift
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

// describeImages says what an apply sends.
func (p report) describeImages() (lines []string) {
	for _, image := range p.Images {
		if image.Push {
			lines = append(lines, "push "+image.Ref)
		}
		if len(image.Upload) > 0 {
			lines = append(lines, "upload "+image.Ref+" for namespace "+strings.Join(image.Upload, ", "))
		}
	}
	return lines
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

func (p report) printNotes(out *printer) {
	for _, line := range p.describeImages() {
		out.line("", "image: %s", line)
	}
	for _, warning := range groupWarnings(p.Warnings) {
		out.line(yellow, "warning: %s", warning)
	}
}
