package apply

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// On Kubernetes a release's record is a ConfigMap, so it is believed only about
// what its editors could change themselves. Every other object carries a mark,
// which takes the right to change that object: see package record.

// markDigests is how many documents a mark remembers.
const markDigests = keepRevisions + 2

func (p *planner) needsMark(k object.Key) bool {
	return !p.backend.trustsRecord(k, p.options.Namespace)
}

// buildMark returns the mark that an item has after the apply, or "".
func (p *planner) buildMark(it *item) string {
	release := p.options.Namespace + "/" + p.options.Release
	owner, digests := record.ReadMark(it.live)

	// A record that the user may not read can still list an adopted object.
	mayHaveRival := it.Adopted && p.release.MayMissOthers && (it.From == "" || owner != "")
	if it.Unlisted || !p.needsMark(it.Key) && !mayHaveRival && owner != release && !p.needsMarkAfterRename(it) {
		return ""
	}

	if owner != release {
		digests = nil
	}
	if owner == "" && !it.previous.IsZero() && p.release.Holds(it.live) {
		digests = []string{record.DigestDocument(it.previous)} // it is from before marks
	}
	current := record.DigestDocument(it.doc)
	digests = slices.Insert(slices.DeleteFunc(digests, func(d string) bool { return d == current }), 0, current)
	return release + " " + strings.Join(digests[:min(len(digests), markDigests)], " ")
}

// isMarkDue reports whether an otherwise unchanged object is applied for its mark.
// That waits for new documents, so that an upgrade alone plans nothing. Secrets
// wait for their own change, since a saved plan would need their values.
func (p *planner) isMarkDue(it *item) bool {
	if p.hasOldMark(it) {
		return true
	}
	return it.mark != "" && it.mark != it.live.Meta().Annotations[api.AnnotationRelease] &&
		p.bundle.Digest != p.release.Spec.Digest && !secret.Is(it.Key)
}

// addMark sets a document's mark, unless that is empty.
func addMark(doc object.Object, mark string) (object.Object, error) {
	if mark == "" {
		return doc, nil
	}
	tree := doc.Tree()
	if err := unstructured.SetNestedField(tree, mark, "metadata", "annotations", api.AnnotationRelease); err != nil {
		return doc, err
	}
	return object.FromTree(tree)
}

// dropMark removes the mark and a canary's heartbeat from metadata.
func dropMark(meta map[string]any) {
	dropEntry(meta, "annotations", api.AnnotationRelease)
	dropEntry(meta, "labels", api.LabelCanaryHeartbeat)
}

// dropEntry removes a label or an annotation, without modifying the map that has it.
func dropEntry(meta map[string]any, field, key string) {
	entries, _ := meta[field].(map[string]any)
	if entries[key] == nil {
		return
	}

	entries = with(entries, key, nil)
	delete(entries, key)
	meta[field] = entries
	if len(entries) == 0 {
		delete(meta, field)
	}
}

// findRival returns the release whose claim keeps an object from being pruned, or nil.
// In its own namespace, a release yields only to a claim that can be verified.
func (p *planner) findRival(k object.Key, live object.Object) *record.Holder {
	holder := p.release.FindHolder(k, live)
	if holder != nil && !p.needsMark(k) && p.release.Outranks(holder, live) {
		return nil
	}
	return holder
}

// mayPrune reports whether more than the record says that an object is the release's.
func (p *planner) mayPrune(live object.Object) bool {
	return !p.needsMark(live.Key()) || record.IsMarkedBy(live, p.options.Namespace+"/"+p.options.Release) ||
		p.buildHookRelease().HasRun(live) || record.PredatesMarks(live)
}
