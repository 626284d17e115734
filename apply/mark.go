package apply

import (
	"crypto/sha256"
	"encoding/base64"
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

func digestDocument(doc object.Object) string {
	text, _ := object.Marshal(redactForRecord(doc.Key(), doc.Tree())) // it was decoded from JSON
	sum := sha256.Sum256(text)
	return base64.RawURLEncoding.EncodeToString(sum[:20])
}

func (p *planner) needsMark(k object.Key) bool {
	return !p.backend.trustsRecord(k, p.options.Namespace)
}

// buildMark returns the mark that an item has after the apply, or "".
func (p *planner) buildMark(it *item) string {
	if !p.needsMark(it.Key) {
		return ""
	}
	release := p.options.Namespace + "/" + p.options.Release
	owner, digests := record.ReadMark(it.live)
	if owner != release {
		digests = nil
	}
	if owner == "" && !it.previous.IsZero() && p.release.holds(it.live) {
		digests = []string{digestDocument(it.previous)} // it is from before marks
	}
	current := digestDocument(it.doc)
	digests = slices.Insert(slices.DeleteFunc(digests, func(d string) bool { return d == current }), 0, current)
	return release + " " + strings.Join(digests[:min(len(digests), markDigests)], " ")
}

// isMarkDue reports whether an otherwise unchanged object is applied for its mark.
// That waits for new documents, so that an upgrade alone plans nothing. Secrets
// wait for their own change, since a saved plan would need their values.
func (p *planner) isMarkDue(it *item) bool {
	return it.mark != "" && it.mark != it.live.Meta().Annotations[api.AnnotationRelease] &&
		p.bundle.Digest != p.release.spec.Digest && !secret.Is(it.Key)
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

// dropMark removes the mark from metadata, without modifying its annotations.
func dropMark(meta map[string]any) {
	if annotations, _ := meta["annotations"].(map[string]any); annotations[api.AnnotationRelease] != nil {
		annotations = with(annotations, api.AnnotationRelease, nil)
		delete(annotations, api.AnnotationRelease)
		if meta["annotations"] = annotations; len(annotations) == 0 {
			delete(meta, "annotations")
		}
	}
}

// findHolder returns the other release that holds an object, or nil. live is zero
// if the object does not exist.
func (r *release) findHolder(k object.Key, live object.Object) *handover {
	for _, h := range r.others[k] {
		if r.backend.trustsRecord(k, h.object.Namespace()) || record.IsMarkedBy(live, h.name()) {
			return h
		}
	}
	// For an object from before marks, only the UID supports a claim.
	for _, h := range r.others[k] {
		if record.PredatesMarks(live) && slices.ContainsFunc(h.spec.Inventory, func(i api.InventoryItem) bool { return i.UID == live.Meta().UID }) {
			return h
		}
	}
	return nil
}

// outranks reports whether the release keeps an object from before marks that another
// one lists too. Neither claim can be verified, and the other must not block this one.
func (r *release) outranks(other *handover, live object.Object) bool {
	return record.PredatesMarks(live) && r.holds(live) && !r.backend.trustsRecord(live.Key(), other.object.Namespace())
}

// findRival returns the release whose claim keeps an object from being pruned, or nil.
// In its own namespace, a release yields only to a claim that can be verified.
func (p *planner) findRival(k object.Key, live object.Object) *handover {
	holder := p.release.findHolder(k, live)
	if holder != nil && !p.needsMark(k) && p.release.outranks(holder, live) {
		return nil
	}
	return holder
}

// mayPrune reports whether more than the record says that an object is the release's.
func (p *planner) mayPrune(live object.Object) bool {
	return !p.needsMark(live.Key()) || record.IsMarkedBy(live, p.options.Namespace+"/"+p.options.Release) ||
		isHookOf(live, p.options.Namespace, p.options.Release) || record.PredatesMarks(live)
}
