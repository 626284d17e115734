package change

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/apply/internal/history"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// On Kubernetes a release's record is a ConfigMap, so it is believed only about
// what its editors could change themselves. Every other object carries a mark,
// which takes the right to change that object: see package record.

// markDigests is how many documents a mark remembers.
const markDigests = history.DefaultKept + 2

func (p *Set) needsMark(k object.Key) bool {
	return !p.Target.TrustsRecord(k, p.Namespace)
}

// buildMark returns the mark that an item has after the apply, or "".
func (p *drafter) buildMark(it *Item) string {
	release := p.Namespace + "/" + p.Release
	owner, digests := record.ReadMark(it.Live)

	// A record that the user may not read can still list an adopted object.
	mayHaveRival := it.Adopted && p.Record.MayMissOthers && (it.From == "" || owner != "")
	if it.Unlisted || !p.needsMark(it.Key) && !mayHaveRival && owner != release && !p.hasOldMark(it) {
		return ""
	}

	if owner != release {
		digests = nil
	}
	if owner == "" && !it.Previous.IsZero() && p.Record.Holds(it.Live) {
		digests = []string{record.DigestDocument(it.Previous)} // it is from before marks
	}
	current := record.DigestDocument(it.Document)
	digests = slices.Insert(slices.DeleteFunc(digests, func(d string) bool { return d == current }), 0, current)
	return release + " " + strings.Join(digests[:min(len(digests), markDigests)], " ")
}

// isMarkDue reports whether an otherwise unchanged object is applied for its mark.
// That waits for new documents, so that an upgrade alone plans nothing. Secrets
// wait for their own change, since a saved plan would need their values.
func (p *Set) isMarkDue(it *Item) bool {
	if p.hasOldMark(it) {
		return true
	}
	return it.mark != "" && it.mark != it.Live.Meta().Annotations[api.AnnotationRelease] &&
		p.Given.Digest != p.Record.Spec.Digest && !secret.Is(it.Key)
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

// findRival returns the release whose claim keeps an object from being pruned, or nil.
// In its own namespace, a release yields only to a claim that can be verified.
func (p *pruner) findRival(k object.Key, live object.Object) *record.Holder {
	holder := p.Record.FindHolder(k, live)
	if holder != nil && !p.needsMark(k) && p.Record.Outranks(holder, live) {
		return nil
	}
	return holder
}

// mayPrune reports whether more than the record says that an object is the release's.
func (p *pruner) mayPrune(live object.Object) bool {
	return !p.needsMark(live.Key()) || record.IsMarkedBy(live, p.Namespace+"/"+p.Release) ||
		p.DescribeForHooks().HasRun(live) || record.PredatesMarks(live)
}

// hasOldMark reports whether an object's mark names the release that the plan renames.
func (p *Set) hasOldMark(it *Item) bool {
	return p.Renamed != nil && record.IsMarkedBy(it.Live, p.Renamed.Name())
}
