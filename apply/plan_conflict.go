package apply

import (
	"fmt"
	"reflect"
	"slices"
	"time"

	"sigs.k8s.io/structured-merge-diff/v7/fieldpath"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/ownership"
	"github.com/writ-dev/writ/internal/shellword"
	"github.com/writ-dev/writ/lang/diag"
)

// Conflict is a field that the bundle sets and that another field manager has set to a
// different value. See [Options.ForceFields].
type Conflict struct {
	// Key identifies the object.
	Key object.Key `json:"key"`
	// Path is the field's path, such as ".spec.replicas".
	Path string `json:"path"`
	// Live is the JSON value in the cluster.
	Live any `json:"live,omitempty"`
	// Wanted is the JSON value that the plan would set.
	Wanted any `json:"wanted,omitempty"`
	// By is the field manager that set Live.
	By diff.Owner `json:"by"`
	// Pos is the source position of Wanted.
	Pos diag.Position `json:"pos,omitzero"`
}

// ownerText is an owner for people.
func ownerText(o diff.Owner) string {
	if o.Time.IsZero() {
		return o.Manager
	}
	return o.Manager + " at " + o.Time.UTC().Format(time.DateTime)
}

// foreign is the owner of a field, if that is not Writ.
func foreign(owners diff.Owners, path string) *diff.Owner {
	if o, ok := owners.Of(path); ok && o.Manager != api.ManagerApply {
		return &o
	}
	return nil
}

// findConflicts says who set the live values that a plan changes, and lists the
// conflicts: the fields that the server's forced apply took from another manager.
func (p *planner) findConflicts(it *item) error {
	owners := diff.OwnersOf(it.live)
	for i := range it.Changes {
		if it.Changes[i].Old != nil { // nobody has set a new field
			it.Changes[i].By = foreign(owners, it.Changes[i].Path)
		}
	}
	if !p.release.Holds(it.live) || it.Action != Update || slices.Contains(p.options.ForceFields, forceAll) {
		return nil
	}
	p.addEditConflicts(it, owners)

	live, err := ownership.Transfer(it.live, api.ManagerApply, it.Transfer)
	if err != nil {
		return err
	}
	before, err := ownership.ReadEntries(live)
	if err != nil {
		return err
	}
	after, err := ownership.ReadEntries(it.result)
	if err != nil {
		return err
	}
	taken := ownership.FindApplied(after, api.ManagerApply)
	for _, e := range after {
		if e.Manager != api.ManagerApply {
			taken = taken.Difference(e.Fields)
		}
	}
	for _, e := range before {
		if e.Manager == api.ManagerApply || e.Manager == "before-first-apply" {
			continue
		}
		by := diff.Owner{Manager: e.Manager}
		if e.Time != nil {
			by.Time = e.Time.UTC()
		}
		e.Fields.Intersection(taken).Leaves().Iterate(func(field fieldpath.Path) { p.addConflicts(it, field, by) })
	}
	return nil
}

// addConflicts reports a conflict at the paths under which the plan shows it.
func (p *planner) addConflicts(it *item, field fieldpath.Path, by diff.Owner) {
	was, _ := ownership.FindValue(it.live.Tree(), field)
	is, _ := ownership.FindValue(it.result.Tree(), field)
	path := diff.FormatPath(field)
	if reflect.DeepEqual(was, is) || p.isForced(it, path) {
		return // equal values differed only in spelling, such as 1000m and 1
	}
	shown := slices.DeleteFunc(slices.Clone(it.Changes), func(c FieldChange) bool { return !diff.Contains(path, c.Path) })
	if len(shown) == 0 {
		shown = p.changes(it, []diff.Change{{Path: path, Old: was, New: is}})
	}
	for _, c := range shown {
		if !p.isForced(it, c.Path) {
			p.conflicts = append(p.conflicts, Conflict{Key: it.Key, Path: c.Path, Live: c.Old, Wanted: c.New, By: by, Pos: c.Pos})
		}
	}
}

// refused is a plan's conflicts as an error.
func (p *Plan) refused() error {
	var list diag.List
	for _, c := range p.Conflicts {
		live, wanted := c.formatValues()
		outcome := " to take it over, or leave it out of the documents"
		if c.Wanted == nil {
			outcome = " to remove it, or make the same change in the documents"
		}

		list = append(list, diag.Diagnostic{
			Code: "CONFLICT", Pos: c.Pos, Object: c.Key.String(), Path: c.Path,
			Message: fmt.Sprintf("was set to %s by %s; the documents want %s", live, ownerText(c.By), wanted),
			Hint:    "plan with --force-field " + shellword.Quote(c.Path) + outcome,
		})
	}
	return list.Err()
}
