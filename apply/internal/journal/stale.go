package journal

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/apply/internal/state"
	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/visible"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// StaleError reports that objects have changed since the plan was computed. The refused commit
// wrote nothing.
type StaleError struct {
	// Moved lists the objects that changed.
	Moved []Moved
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

// Describe returns a diagnostic for each object. applied says what the apply has done until then.
func (e *StaleError) Describe(applied string) (list diag.List) {
	for _, m := range e.Moved {
		by := ""
		if m.By != "" {
			by = " by " + m.By
		}
		d := diag.Diagnostic{
			Code: "STALE", Object: m.Key.String(),
			Message: m.What + by + " since the plan was made; " + applied, Hint: "plan again",
		}
		for _, c := range m.Deltas {
			d.Notes = append(d.Notes, diag.Note{Text: c.text()})
			if c.Base != nil && c.Live != nil && !display.FitsInline(c.Base, c.Live) {
				for _, line := range display.DiffValues(c.Base, c.Live) {
					d.Notes = append(d.Notes, diag.Note{Text: "  " + visible.Truncate(line, display.MaxLine)})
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

// Error lists the changed objects, one per line.
func (e *StaleError) Error() string { return e.Unwrap().Error() }

// Unwrap returns the error as a [diag.List], for an apply that has written nothing.
func (e *StaleError) Unwrap() error { return e.Describe("nothing was applied") }

// VerifySaved returns a [*StaleError] if the cluster is no longer as a saved plan has found it. b is
// the plan's bundle, whose secret values the file hides.
func VerifySaved(ctx context.Context, c api.Client, p *plan.Plan, b *render.Bundle) error {
	found, err := verify(ctx, c, p, b)
	if err != nil {
		return err
	}

	var writes []plan.Write
	for _, o := range p.Objects {
		writes = append(writes, plan.NewWrite(o))
	}
	return checkBystanders(ctx, found.cluster, p, writes)
}

func verify(ctx context.Context, c api.Client, p *plan.Plan, hidden *render.Bundle) (*reading, error) {
	e := expectation{record: p.Record, others: p.Others, hidden: hidden}
	for _, o := range p.Objects {
		if !o.Terminating {
			e.writes = append(e.writes, plan.NewWrite(o))
		}
	}
	return check(ctx, c, p, e, nil)
}

// expectation has the preconditions of a commit.
type expectation struct {
	writes []plan.Write
	record *plan.Record
	others []plan.Record
	// hidden, if set, is a bundle whose secret values the bases lack.
	hidden *render.Bundle
}

// check returns what it has read, unless that differs from e. known, which may be nil, is a recent
// reading. What has changed is read twice: another commit between the reads would show in one part
// only, and then it could not be told whose it was.
func check(ctx context.Context, c api.Client, p *plan.Plan, e expectation, known *reading) (_ *reading, err error) {
	ch := &checker{expectation: e, reading: known, plan: p}
	for isFinal := false; ; isFinal = true {
		if ch.reading == nil {
			ch.reading = &reading{cluster: newSnapshot(c, p)}
			if ch.release, err = state.ReadRelease(ctx, c, p.Ref); err != nil {
				return nil, err
			}
		}

		moved, err := ch.findMoved(ctx, isFinal)
		switch {
		case err != nil || len(moved) == 0:
			return ch.reading, err
		case isFinal:
			return nil, &StaleError{Moved: moved}
		}
		ch.reading = nil
	}
}

func newSnapshot(c api.Client, p *plan.Plan) *state.Snapshot {
	cluster := state.New(c, listDocuments(p))
	cluster.Kinds.Recalled = p.Kinds
	return cluster
}

// listDocuments yields the objects that there will be.
func listDocuments(p *plan.Plan) iter.Seq[object.Object] {
	return func(yield func(object.Object) bool) {
		for _, o := range p.Objects {
			document := o.Object
			if o.Action == plan.Unchanged {
				document = o.GetBase()
			}
			if !document.IsZero() && !yield(document) {
				return
			}
		}
	}
}

// checker compares one reading with an expectation.
type checker struct {
	expectation
	*reading
	plan *plan.Plan
	// mask hides what the bases lack.
	mask secret.Mask
}

// findMoved returns what differs. namesAuthors also reads the releases that may have changed it.
func (ch *checker) findMoved(ctx context.Context, namesAuthors bool) (moved []Moved, err error) {
	var keys []object.Key
	for _, w := range ch.writes {
		keys = append(keys, w.Key)
	}

	ch.cluster.IsFirstApply = ch.release.Spec.Revision == 0
	if err := ch.cluster.Expect(ctx, keys); err != nil {
		return nil, err
	}
	if namesAuthors {
		if err := ch.release.ReadClaims(ctx, ch.cluster.Client, keys); err != nil {
			return nil, err
		}
	}
	if ch.hidden != nil {
		if ch.mask, err = ch.cluster.ReadMask(ctx, keys, ch.hidden); err != nil {
			return nil, err
		}
	}

	for _, w := range ch.writes {
		if w.Kind, _, err = ch.cluster.Kinds.Find(ctx, w.Key); err != nil {
			return nil, err
		}
		if m := ch.compareObject(w, ch.cluster.Recall(w.Key)); m.What != "" {
			m.Key = w.Key
			moved = append(moved, m)
		}
	}

	records, err := ch.compareRecords(ctx)
	return append(moved, records...), err
}

// compareObject returns the zero Moved if nothing but the status of an object has changed.
func (ch *checker) compareObject(w plan.Write, live object.Object) Moved {
	switch {
	case w.Base == nil && live.IsZero():
		return Moved{}
	case w.Base == nil:
		return Moved{What: "was created", By: ch.findAuthor(live, "")}
	case live.IsZero():
		return Moved{What: "was deleted"}
	case live.Meta().UID != w.Base.UID:
		return Moved{What: "was deleted and recreated", By: ch.findAuthor(live, "")}
	case live.Meta().ResourceVersion == w.Base.ResourceVersion, w.Action == plan.Delete && w.LeftBy != "":
		return Moved{}
	case secret.Is(w.Key):
		return Moved{What: "was changed", By: ch.findAuthor(live, "")}
	case live.Meta().DeletionTimestamp != "":
		return Moved{What: "was marked for deletion"}
	}

	readContent := func(o object.Object) map[string]any {
		return dropRestart(manifest.DropBookkeeping(manifest.Own(w.Kind, ch.mask.Object(o).Tree())))
	}
	mask := w.Base.Mask
	if ch.hidden != nil {
		mask = ch.mask
	}

	var m Moved
	for _, c := range diff.Compare(w.Kind, readContent(w.Base.Object), readContent(live)) {
		if (plan.ObjectPlan{Ignored: w.Ignored}).Ignores(c.Path) || w.IsScaledByOthers && isResize(c) {
			continue
		}

		c = manifest.MaskChange(mask, c)
		d := Delta{Path: c.Path, Base: c.Old, Live: c.New, By: ch.findAuthor(live, c.Path)}
		if w.Action != plan.Delete {
			d.Wanted, _ = diff.Get(w.Kind, mask.Object(cmp.Or(w.Object, w.Base.Object)).Tree(), c.Path)
		}
		m.What = "was changed"
		m.Deltas = append(m.Deltas, d)
	}
	return m
}

// isResize reports whether a change scales a workload that has pods before and after.
func isResize(c diff.Change) bool {
	return c.Path == PathReplicas && fmt.Sprint(c.Old) != "0" && fmt.Sprint(c.New) != "0"
}

// compareRecords returns the releases that were written since their records were built.
func (ch *checker) compareRecords(ctx context.Context) (moved []Moved, _ error) {
	if ch.record == nil {
		return nil, nil
	}
	if !isCurrent(ch.record, ch.release.Object) {
		m := describeLastWrite(ch.release)
		m.Key = api.ReleaseKind.Key(ch.plan.Namespace, ch.plan.Release)
		return []Moved{m}, nil
	}

	for _, other := range ch.others {
		live, err := request.Get(ctx, ch.cluster.Client, other.Object.Key())
		if err != nil {
			return nil, err
		}
		if !isCurrent(&other, live) {
			moved = append(moved, Moved{Key: other.Object.Key(), What: "was applied again or deleted"})
		}
	}
	return moved, nil
}

func describeLastWrite(r *record.Release) Moved {
	switch c := r.Spec.Canary; {
	case c != nil && c.Failure != "":
		return Moved{What: "had a canary that failed"}
	case c != nil:
		return Moved{What: "began a canary"}
	case r.IsIncomplete():
		return Moved{What: "was changed", By: "an unfinished apply"}
	case r.Object.IsZero():
		return Moved{What: "was applied again"}
	}

	by := fmt.Sprintf("%s (revision %d, at %s)", orSomebody(r.Spec.AppliedBy), r.Spec.Revision, r.Spec.AppliedAt.UTC().Format(time.DateTime))
	return Moved{What: "was applied again", By: by}
}

func isCurrent(rec *plan.Record, live object.Object) bool {
	if live.IsZero() {
		return rec.UID == ""
	}
	return rec.UID == live.Meta().UID && rec.ResourceVersion == live.Meta().ResourceVersion
}

// dropRestart removes the annotation by which the server restarts a workload for new variables,
// since an earlier stage of the same apply can cause that.
func dropRestart(tree map[string]any) map[string]any {
	path := []string{"spec", "template", "metadata", "annotations"}
	unstructured.RemoveNestedField(tree, append(path, api.AnnotationRestarted)...)
	if rest, _, _ := unstructured.NestedStringMap(tree, path...); len(rest) == 0 {
		unstructured.RemoveNestedField(tree, path...)
	}
	return tree
}

// findAuthor says who has set a live field since the plan was made: a release, where
// that was Writ. What is removed has nobody's name on it, only older ones around it.
func (ch *checker) findAuthor(live object.Object, path string) string {
	owner, ok := diff.OwnersOf(live).Of(path)
	if !ok || !owner.Time.IsZero() && owner.Time.Before(ch.plan.Created) {
		return ""
	}
	r := ch.release
	if owner.Manager != api.ManagerApply {
		return manifest.FormatOwner(owner)
	}
	if r.Holds(live) {
		return describeHolder(&r.Holder)
	}
	if h := r.FindHolder(live.Key(), live); h != nil {
		return describeHolder(h)
	}
	return manifest.FormatOwner(owner)
}

// describeHolder names a release and who applied it last.
func describeHolder(h *record.Holder) string {
	if h.IsIncomplete() {
		return "an unfinished apply of release " + h.Name()
	}
	return fmt.Sprintf("release %s, revision %d, applied by %s", h.Name(), h.Spec.Revision, cmp.Or(h.Spec.AppliedBy, "an unknown user"))
}
