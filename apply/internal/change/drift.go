package change

import (
	"fmt"
	"slices"
	"strings"

	"sigs.k8s.io/structured-merge-diff/v7/fieldpath"

	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/protect"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/ownership"
)

// classifyDrift finds the cause of each change from the previous document to live.
func classifyDrift(k object.Key, changes []diff.Change, live map[string]any) (drift []plan.Drift) {
	var owners diff.Owners
	for _, c := range changes {
		if secret.Is(k) && secret.Holds(c.Path) {
			continue // the values applied before are not kept
		}
		if owners == nil {
			owners = diff.ReadOwners(live)
		}
		d := plan.Drift{Key: k, Path: c.Path, Applied: c.Old, Live: c.New, Class: plan.Edited}
		owner, ok := owners.Of(c.Path)
		ok = ok && owner.Manager != "before-first-apply" // Kubernetes' name for fields that had no owner
		switch {
		case ok && owner.Manager == api.ManagerApply && c.New != nil:
			continue // another application of Writ's
		case ok && owner.Manager == api.ManagerBindings:
			continue // a restart for new variables
		case ok && owner.Manager == api.ManagerSystem, ok && c.Old == nil && diff.IsControllerManager(owner.Manager),
			ok && c.Old != nil && mayFill(owner.Manager) && isFilled(c.Old, c.New, owner.Manager):
			d.Class, d.By = plan.Controlled, new(owner)
		case ok && c.New != nil:
			d.By = new(owner)
		case c.Old == nil || c.Old == "" && c.New != nil: // clusterIP: "" asks for an address
			d.Class = plan.DefaultedField
		}
		drift = append(drift, d)
	}
	return drift
}

// reportDrift adds an item's drift to the plan, except that of ignored fields and what an
// unfinished apply has removed.
func (p *drafter) reportDrift(it *Item) {
	for _, d := range it.comparison.drift {
		isFromAttempt := d.By == nil && d.Class == plan.Edited && p.Record.HasWritten(it.Key)
		if isFromAttempt || it.Ignores(d.Path) {
			continue
		}
		if d.Class == plan.DefaultedField {
			p.Defaulted++
		}
		if d.Class != plan.DefaultedField || p.options.ListsDefaulted {
			d.Applied, d.Live = p.Mask.Value(d.Path, d.Applied), p.Mask.Value(d.Path, d.Live)
			p.Drift = append(p.Drift, d)
		}
	}
}

// manualManagers are prefixes of the field managers of interactive tools.
var manualManagers = []string{"kubectl", "k9s", "curl", "Mozilla", "dashboard", "headlamp", "node-fetch"}

func isManual(manager string) bool {
	return manager == "oc" || slices.ContainsFunc(manualManagers, func(prefix string) bool { return strings.HasPrefix(manager, prefix) })
}

// isOperational reports whether a field records an operation rather than
// configuration. Removing it would restart pods or drop a protection.
func isOperational(path fieldpath.Path) bool {
	text := diff.FormatPath(path)
	if text == ".spec.replicas" || diff.Contains(".metadata.finalizers", text) || diff.Contains(".metadata.ownerReferences", text) {
		return true
	}
	name := path[len(path)-1].FieldName
	return name != nil && (*name == "labels" || *name == "annotations" || *name == "kubernetes.io/change-cause" || slices.Contains(protect.KeepAnnotations(), *name) ||
		strings.HasPrefix(*name, "kubectl.kubernetes.io/") || strings.HasPrefix(*name, api.Group+"/") && *name != api.LabelAccessMode)
}

// findAddedFields sets it.added to the fields that were added by hand.
// The apply takes them over, and so removes them.
func (it *Item) findAddedFields(release *record.Release) (warnings []string, _ error) {
	if !release.Holds(it.Live) {
		return nil, nil
	}
	entries, err := ownership.ReadEntries(it.Live)
	if err != nil || !slices.ContainsFunc(entries, func(e ownership.Entry) bool { return isManual(e.Manager) }) {
		return nil, err
	}

	sent, manual, kept := it.Object.Tree(), fieldpath.NewSet(), slices.Clone(it.Ignored)
	for _, e := range entries {
		e.Fields.Iterate(func(path fieldpath.Path) {
			text := diff.FormatPath(path)
			switch _, wanted := ownership.FindValue(sent, path); {
			case wanted || e.Manager == api.ManagerApply:
			case !isManual(e.Manager) || e.Subresource != "" || isOperational(path) || it.Ignores(text):
				kept = append(kept, text)
			case !secret.Is(it.Key) || !diff.Contains(".data", text):
				manual.Insert(path)
			case text != ".data":
				warnings = append(warnings, fmt.Sprintf("%s %s was added by %s and is not removed, because it may be the only copy", it.Key, text, e.Manager))
			}
		})
	}
	manual.Iterate(func(path fieldpath.Path) {
		if !slices.ContainsFunc(kept, func(text string) bool { return diff.Contains(findAddedRoot(sent, path), text) }) {
			it.added = append(it.added, path.Copy())
		}
	})
	return warnings, nil
}

// findAddedRoot returns the added list element that path is in, or else path. An
// element goes or stays as a whole, because a part of it may be invalid.
func findAddedRoot(sent map[string]any, path fieldpath.Path) string {
	for i, step := range path {
		if _, wanted := ownership.FindValue(sent, path[:i+1]); !wanted && step.Key != nil {
			return diff.FormatPath(path[:i+1])
		}
	}
	return diff.FormatPath(path)
}
