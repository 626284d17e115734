package change

import (
	"reflect"
	"slices"

	"sigs.k8s.io/structured-merge-diff/v7/fieldpath"

	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/ownership"
	"github.com/writ-dev/writ/internal/pathexpr"
	"github.com/writ-dev/writ/lang/diag"
)

// conflictFinder finds the fields that an update takes from other field managers.
type conflictFinder struct{ *Set }

// findConflicts says who set the live values that a plan changes, and lists the
// conflicts: the fields that the server's forced apply took from another manager.
func (p *conflictFinder) findConflicts(it *Item) error {
	owners := diff.OwnersOf(it.Live)
	for i := range it.Changes {
		if it.Changes[i].Old != nil { // nobody has set a new field
			it.Changes[i].By = manifest.FindForeignOwner(owners, it.Changes[i].Path)
		}
	}
	if !p.Record.Holds(it.Live) || it.Action != plan.Update || slices.Contains(p.options.ForceFields, forceAll) {
		return nil
	}
	p.addEditConflicts(it, owners)

	live, err := ownership.Transfer(it.Live, api.ManagerApply, it.Transfer)
	if err != nil {
		return err
	}
	before, err := ownership.ReadEntries(live)
	if err != nil {
		return err
	}
	after, err := ownership.ReadEntries(it.Result)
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
func (p *conflictFinder) addConflicts(it *Item, field fieldpath.Path, by diff.Owner) {
	was, _ := ownership.FindValue(it.Live.Tree(), field)
	is, _ := ownership.FindValue(it.Result.Tree(), field)
	path := diff.FormatPath(field)
	if reflect.DeepEqual(was, is) || p.isForced(it, path) {
		return // equal values differed only in spelling, such as 1000m and 1
	}
	shown := slices.DeleteFunc(slices.Clone(it.Changes), func(c plan.FieldChange) bool { return !diff.Contains(path, c.Path) })
	if len(shown) == 0 {
		shown = p.changes(it, []diff.Change{{Path: path, Old: was, New: is}})
	}
	for _, c := range shown {
		if !p.isForced(it, c.Path) {
			p.Conflicts = append(p.Conflicts, plan.Conflict{Key: it.Key, Path: c.Path, Live: c.Old, Wanted: c.New, By: by, Pos: c.Pos})
		}
	}
}

// addEditConflicts reports the blocking edits that the plan removes.
func (p *conflictFinder) addEditConflicts(it *Item, owners diff.Owners) {
	if p.options.RevertAdditions {
		return
	}

	for _, edit := range listOutermost(it.added) {
		owner, _ := owners.Of(diff.FormatPath(edit))
		p.addConflicts(it, edit, owner)
	}
}

// forceAll is the entry of Options.ForceFields that resolves every conflict.
const forceAll = "all"

func validateForceFields(paths []string) error {
	var errs diag.List
	for _, path := range paths {
		if _, err := pathexpr.Parse(path); err != nil {
			errs = append(errs, diag.Diagnostic{Code: "CONFLICT", Message: "--force-field: " + err.Error(), Hint: pathexpr.Hint})
		}
	}
	return errs.Err()
}

// isForced reports whether Options.ForceFields names a field, in any spelling. Indexes
// and selectors refer to the document.
func (p *Set) isForced(it *Item, path string) bool {
	return slices.ContainsFunc(p.options.ForceFields, func(text string) bool {
		if text == forceAll {
			return false
		}

		steps, err := pathexpr.Parse(text)
		if err != nil {
			return false // validateForceFields reports it
		}
		return pathexpr.Format(steps) == path || slices.Contains(it.resolvePath(it.Object.Tree(), steps), path)
	})
}
