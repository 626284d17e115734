package apply

import (
	"maps"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/workload"
	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

// restores reports whether the documents come from the release's history.
func (o Options) restores() bool { return o.Rollback > 0 || o.repairs > 0 }

// skipLostSecrets leaves out the Secrets that a rollback cannot restore, because
// history has no values and the cluster no longer has them either.
func (p *planner) skipLostSecrets() {
	p.skipDocuments(func(doc object.Object) string {
		if !secret.Is(doc.Key()) || !secret.Blank(doc) {
			return ""
		}
		data, _ := doc.Tree()["data"].(map[string]any)
		present, _ := treeOf(p.live.objects[doc.Key()])["data"].(map[string]any)
		lost := slices.DeleteFunc(slices.Sorted(maps.Keys(data)), func(key string) bool { return present[key] != nil })
		if len(lost) == 0 {
			return ""
		}
		return "the value of " + display.ListSome(lost) + " cannot be restored, because history keeps no Secret values; pods that need it will not start until you apply that revision's sources [APPLY005]"
	})
}

// keepsServerImage reports whether restored documents would change the image of a running
// instance whose data has a version. On Kubernetes, the history lacks the class, which alone
// says what can open that data.
func (p *planner) keepsServerImage(it *item) bool {
	if !p.options.restores() || it.live.IsZero() || !lower.IsOfInstance(it.doc) || !access.IsRolledOut(it.live) {
		return false
	}

	hasVersion := func(k object.Key) bool {
		claim := p.live.objects[k]
		return !claim.IsZero() && claim.Meta().Annotations[api.AnnotationDataVersion] != ""
	}
	listImages := func(o object.Object) []string {
		return reference.Node{Value: o.Tree()}.Texts("spec.template.spec.containers.image")
	}
	return slices.ContainsFunc(workload.ListClaims(it.live), hasVersion) && !slices.Equal(listImages(it.doc), listImages(it.live))
}

// fillSecret gives a Secret from history the values that the live one has.
func fillSecret(doc, live object.Object) (object.Object, error) {
	tree := doc.Tree()
	data, _ := tree["data"].(map[string]any)
	present, _ := treeOf(live)["data"].(map[string]any)
	for key, v := range data {
		if v == "" && present[key] != nil {
			data[key] = present[key]
		}
	}
	return object.FromTree(tree)
}

func treeOf(o object.Object) map[string]any {
	if o.IsZero() {
		return nil
	}
	return o.Tree()
}

// findRetention returns the last revision that uses a renamed Secret, or 0 if
// the object can be deleted. Only the Secret itself has the values that a
// rollback to that revision needs.
func (p *planner) findRetention(entry api.InventoryItem, live object.Object) int64 {
	if !secret.Is(live.Key()) || p.options.Forget || lower.HasTemplate(live) {
		return 0
	}
	last := entry.RetainedFor
	if last == 0 && p.isRenamed(live) {
		last = p.release.Spec.Revision
	}
	// Expiry waits for new documents, so that the plan after an apply is empty.
	oldest := p.release.Spec.Revision + 2 - int64(countKept(p.options.KeepRevisions))
	if last < oldest && p.bundle.Digest != p.release.Spec.Digest {
		return 0
	}
	return last
}

// isRenamed reports whether the documents gain a Secret beside a removed one
// that shares a key with it, or its name up to the last hyphen.
func (p *planner) isRenamed(old object.Object) bool {
	keys, _ := old.Tree()["data"].(map[string]any)
	stem := old.Name()[:strings.LastIndex(old.Name(), "-")+1]
	for doc := range documentsOf(p.recorded) {
		if k := doc.Key(); !secret.Is(k) || k.Namespace != old.Namespace() || !p.release.Previous[k].IsZero() {
			continue
		}
		data, _ := secret.Fold(doc.Tree())["data"].(map[string]any)
		for key := range data {
			if keys[key] != nil || stem != "" && strings.HasPrefix(doc.Name(), stem) {
				return true
			}
		}
	}
	return false
}
