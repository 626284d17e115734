package apply

import (
	"cmp"
	"fmt"

	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
)

// StaleError reports that objects have changed since the plan was computed. The
// rejected commit wrote nothing, but earlier stages, such as pre-apply hooks, may have
// run. Compute a new plan to continue.
type StaleError struct {
	// Moved lists the objects that changed.
	Moved []Moved
	// afterHooks says that the stages before the commit have run.
	afterHooks bool
	// betweenWaves says that a WaveError tells what was applied.
	betweenWaves bool
}

// Moved describes an object that changed after a plan was computed.
type Moved struct {
	// Key identifies the object.
	Key object.Key
	// What describes the change, such as "was deleted" or "was changed". By names who
	// made it, and is empty if that is unknown.
	What, By string
	// Deltas lists the changed fields. It is empty for a Secret.
	Deltas []Delta
}

// Delta describes a field that changed after a plan was computed.
type Delta struct {
	// Path is the field's path, such as ".spec.replicas".
	Path string
	// Base, Live and Wanted are the field's JSON values at the time of planning, now,
	// and in the plan. Nil means that the field is absent.
	Base, Live, Wanted any
	// By names who set the live value, and is empty if that is unknown.
	By string
}

// Error lists the changed objects, one per line.
func (e *StaleError) Error() string { return e.diagnostics().Error() }

// Unwrap returns the error as a [diag.List] with one entry for each object.
func (e *StaleError) Unwrap() error { return e.diagnostics() }

func (e *StaleError) diagnostics() diag.List {
	var list diag.List
	state := "nothing was applied"
	if e.afterHooks {
		state = "the pre-apply hooks ran, but the release was not applied"
	}
	if e.betweenWaves {
		state = "the apply stopped"
	}
	for _, m := range e.Moved {
		by := ""
		if m.By != "" {
			by = " by " + m.By
		}
		d := diag.Diagnostic{
			Code: "STALE", Object: m.Key.String(),
			Message: m.What + by + " since the plan was made; " + state, Hint: "plan again",
		}
		for _, c := range m.Deltas {
			d.Notes = append(d.Notes, diag.Note{Text: c.text()})
			if c.Base != nil && c.Live != nil && !display.FitsInline(c.Base, c.Live) {
				for _, line := range display.DiffValues(c.Base, c.Live) {
					d.Notes = append(d.Notes, diag.Note{Text: "  " + display.Truncate(line, display.MaxLine)})
				}
			}
		}
		list = append(list, d)
	}
	return list
}

func (d Delta) text() string {
	by := ""
	if d.By != "" {
		by = ", set by " + d.By
	}
	texts := display.Contrast("absent", d.Base, d.Live, d.Wanted)
	return fmt.Sprintf("%s: was %s, is now %s%s; the plan wants %s", d.Path, texts[0], texts[1], by, texts[2])
}

// deltas are the changes between a plan's base and the live object, with what
// the plan wants.
func deltas(kind api.Kind, o *ObjectPlan, changes []diff.Change, by func(path string) string) []Delta {
	wanted := o.Base.Object
	if !o.Object.IsZero() {
		wanted = o.Object
	}
	tree := o.Base.mask.Object(wanted).Tree()
	var out []Delta
	for _, c := range changes {
		c = maskChange(o.Base.mask, c)
		d := Delta{Path: c.Path, Base: c.Old, Live: c.New, By: by(c.Path)}
		if o.Action != Delete {
			d.Wanted, _ = diff.Get(kind, tree, c.Path)
		}
		out = append(out, d)
	}
	return out
}

// author says who has set a live field since the plan was made: a release, where
// that was Writ. What is removed has nobody's name on it, only older ones around it.
func (cm *commit) author(live object.Object, path string) string {
	owner, ok := diff.OwnersOf(live).Of(path)
	if !ok || !owner.Time.IsZero() && owner.Time.Before(cm.plan.Created) {
		return ""
	}
	r := cm.release
	if owner.Manager != api.ManagerApply {
		return ownerText(owner)
	}
	if r.Holds(live) {
		return describeHolder(&r.Holder)
	}
	if h := r.FindHolder(live.Key(), live); h != nil {
		return describeHolder(h)
	}
	return ownerText(owner)
}

// describeHolder names a release and who applied it last.
func describeHolder(h *record.Holder) string {
	if h.IsIncomplete() {
		return "an unfinished apply of release " + h.Name()
	}
	return fmt.Sprintf("release %s, revision %d, applied by %s", h.Name(), h.Spec.Revision, cmp.Or(h.Spec.AppliedBy, "an unknown user"))
}
