package apply

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"sigs.k8s.io/structured-merge-diff/v7/fieldpath"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/protect"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/ownership"
)

// matchesRecorded reports whether a document equals one from a release's record.
func matchesRecorded(doc, recorded object.Object) bool {
	return !recorded.IsZero() && diff.Identical(record.Redact(doc.Key(), lower.DropOldLogins(doc).Tree()), lower.DropOldLogins(recorded).Tree())
}

// hasBegunNextRevision reports whether an apply has stopped before adding its revision.
func hasBegunNextRevision(r *record.Release) bool {
	if r.Spec.PendingHooks == string(PhasePre) {
		return true
	}
	return r.IsIncomplete() && r.Object.Meta().Annotations[api.AnnotationIncomplete] != r.Spec.Digest
}

// repeatsRevision reports whether the plan only restores the current revision.
func (p *planner) repeatsRevision() bool {
	r := p.release
	isRollback := p.options.Rollback > 0 && !p.options.completes
	if r.Spec.Digest != p.recorded.Digest || isRollback || r.Damage != nil || hasBegunNextRevision(r) || !maps.Equal(r.Spec.Inputs, p.recorded.PublicInputs()) {
		return false
	}
	return !slices.ContainsFunc(p.items, func(it *item) bool {
		switch {
		case it.Action == Keep, it.Action == Unchanged && !it.onlyTaken():
			return false
		case it.Action == Delete && r.Previous[it.Key].IsZero():
			return false // the revision has left it for later
		case it.doc.IsZero() || it.From != "" || !matchesRecorded(it.doc, it.previous):
			return true
		case lower.OnlyAddsLogins(lower.DropOldLogins(it.live), it.doc):
			return false // an overlap has ended
		}
		// No digest covers Secret values. One that only Writ has written is a new value.
		return secret.Is(it.Key) && slices.ContainsFunc(it.Changes, func(c FieldChange) bool {
			return c.Old != nil && c.By == nil && !isVersionChange(c)
		})
	})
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

// findAddedFields sets it.added to the fields that were added by hand, for
// Options.RevertAdditions. The apply takes them over, and so removes them.
func (p *planner) findAddedFields(it *item) error {
	if !p.options.RevertAdditions || !p.release.Holds(it.live) {
		return nil
	}
	entries, err := ownership.ReadEntries(it.live)
	if err != nil || !slices.ContainsFunc(entries, func(e ownership.Entry) bool { return isManual(e.Manager) }) {
		return err
	}
	sent, manual, kept := it.Object.Tree(), fieldpath.NewSet(), slices.Clone(it.Ignored)
	for _, e := range entries {
		e.Fields.Iterate(func(path fieldpath.Path) {
			text := diff.FormatPath(path)
			switch _, wanted := ownership.FindValue(sent, path); {
			case wanted || e.Manager == api.ManagerApply:
			case !isManual(e.Manager) || e.Subresource != "" || isOperational(path) || it.ignores(text):
				kept = append(kept, text)
			case !secret.Is(it.Key) || !diff.Contains(".data", text):
				manual.Insert(path)
			case text != ".data":
				p.warnings = append(p.warnings, fmt.Sprintf("%s %s was added by %s and is not removed, because it may be the only copy", it.Key, text, e.Manager))
			}
		})
	}
	manual.Iterate(func(path fieldpath.Path) {
		if !slices.ContainsFunc(kept, func(text string) bool { return diff.Contains(findAddedRoot(sent, path), text) }) {
			it.added = append(it.added, path.Copy())
		}
	})
	return nil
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

// takeAdded takes fields from the interactive tools that own them.
func (t *transfer) takeAdded(paths []fieldpath.Path) {
	for _, e := range t.entries {
		if len(paths) > 0 && isManual(e.Manager) {
			t.take, t.from = t.take.Union(fieldpath.NewSet(paths...)), append(t.from, e.Manager)
		}
	}
}
