package hook

import (
	"slices"

	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/annotation"
)

// SkipHint is the hint of an error that a delete hook causes.
const SkipHint = "add --no-hooks to delete the release without its hooks"

// RunsOnDelete reports whether a document is a pre-delete or post-delete hook.
func RunsOnDelete(doc object.Object) bool {
	spec, _ := Parse(doc)
	return slices.Contains(spec.Before, annotation.Delete) || slices.Contains(spec.After, annotation.Delete)
}

// HasDeleteHooks reports whether the current revision has a delete hook.
func (r Release) HasDeleteHooks() bool {
	for _, doc := range r.Documents {
		if RunsOnDelete(doc) {
			return true
		}
	}
	return false
}

// ListChangedDeleteHooks returns the delete hooks that an apply of hooks adds, changes or
// removes. matches reports whether a document equals its recorded form, which may be zero.
func ListChangedDeleteHooks(r Release, hooks []Document, matches func(doc, recorded object.Object) bool) (keys []object.Key, warnings []string) {
	isKept := map[object.Key]bool{}
	for _, h := range hooks {
		if !RunsOnDelete(h.Object) {
			continue
		}

		k := h.Object.Key()
		isKept[k] = true
		if matches(h.Object, r.Documents[k]) {
			continue
		}

		keys = append(keys, k)
		if secret.Is(k) {
			warnings = append(warnings, k.String()+" will be missing when the delete hooks run: history keeps no Secret values; make it an ordinary object")
		}
	}

	for k, doc := range r.Documents {
		if !isKept[k] && RunsOnDelete(doc) {
			keys = append(keys, k)
		}
	}
	return sortKeys(keys), warnings
}

// SelectDeleteHooks returns the delete hooks among the documents of a stored revision, in
// running order. An invalid annotation is reported as a [diag.List].
func SelectDeleteHooks(documents []render.Document) (hooks []Document, warnings []string, _ error) {
	for _, d := range documents {
		if !RunsOnDelete(d.Object) {
			continue
		}

		name := d.Object.Key().String()
		spec, err := Parse(d.Object)
		switch {
		case err != nil:
			return nil, nil, diag.List{{Code: "HOOK", Object: name, Message: err.Error(), Hint: SkipHint}}
		case isBlankSecret(d.Object):
			warnings = append(warnings, name+" is skipped: "+lostSecretReason)
		default:
			hooks = append(hooks, Document{d, spec})
		}
	}

	sortDocuments(hooks)
	return hooks, warnings, nil
}

// ScheduleDeletion returns the hooks that the deletion of a release runs. isCommitted says
// that an earlier attempt has deleted the objects, so only the post-delete hooks remain.
func ScheduleDeletion(hooks []Document, isCommitted bool) (s Schedule) {
	for _, d := range hooks {
		runsBefore := !isCommitted && slices.Contains(d.Before, annotation.Delete)
		runsAfter := slices.Contains(d.After, annotation.Delete)

		if runsBefore {
			s.Before = appendToStages(s.Before, PreDelete, d.Weight, len(s.Due))
		}
		if runsAfter {
			s.After = appendToStages(s.After, PostDelete, d.Weight, len(s.Due))
		}
		if runsBefore || runsAfter {
			d.DeleteOnSuccess = true // No release is left to own the object.
			s.Due = append(s.Due, d)
		}
	}
	return s
}
