package apply

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

// A pod template must change with the Secret values that its pods read, but must reveal
// nothing about them. So the write that changes a value also gives its key a new version,
// and the template has a digest of versions. Because the versions are stored with the
// values, the plan after an interrupted apply finds the readers that are behind.
//
// Versions are added to what is sent, not to the recorded documents. A rollback therefore
// keeps the current versions, as it keeps the current values.

// secretVersions are the versions of a Secret's keys. A key has none until its value changes.
type secretVersions map[string]string

func readSecretVersions(o object.Object) secretVersions {
	versions := secretVersions{}
	for entry := range strings.FieldsSeq(readVersionsAnnotation(o)) {
		key, version, _ := strings.Cut(entry, "=")
		versions[key] = version
	}
	return versions
}

func readVersionsAnnotation(o object.Object) string {
	if o.IsZero() {
		return ""
	}
	return o.Meta().Annotations[api.AnnotationSecretVersions]
}

func (v secretVersions) String() string {
	var entries []string
	for _, key := range slices.Sorted(maps.Keys(v)) {
		entries = append(entries, key+"="+v[key])
	}
	return strings.Join(entries, " ")
}

// planSecretVersions adds api.AnnotationSecretVersions to what is sent for a Secret or
// for its reader. The apply order puts the Secrets into p.items before their readers.
func (p *planner) planSecretVersions(it *item) (err error) {
	switch {
	case secret.Is(it.Key) && !lower.HasTemplate(it.doc): // generated credentials have rotations
		it.Object, err = setSecretVersions(it.Object, p.advanceVersions(it).String())
	case it.followsValues():
		it.Object, err = setTemplateVersions(it.Object, p.digestReadVersions(it))
	}
	return err
}

// advanceVersions returns the versions that a Secret has after the apply.
func (p *planner) advanceVersions(it *item) secretVersions {
	current := readSecretVersions(it.live)

	// Pods may still have the values of a Secret that was deleted, so recreating it
	// changes every key. Its UID keeps the new versions apart from the lost ones.
	uid := p.release.UIDs[it.Key]
	isRecreated := it.live.IsZero() && uid != ""
	if !it.live.IsZero() {
		uid = it.live.Meta().UID
	}

	live := order.ReadData(it.live)
	next := secretVersions{}
	for key, wanted := range order.ReadData(it.Object) {
		old, exists := live[key]
		isChanged := exists && decodeSecretValue(old) != decodeSecretValue(wanted)

		if isChanged || isRecreated {
			next[key] = digestLines([]string{uid, current[key]})
		} else if current[key] != "" {
			next[key] = current[key]
		}
	}
	return next
}

// digestReadVersions returns a digest of the versions that a workload reads, or "" if
// none of its Secret values has changed yet.
func (p *planner) digestReadVersions(workload *item) string {
	var entries []string
	for _, r := range reference.ListDataSources(workload.doc) {
		if !secret.Is(r.Target) {
			continue
		}

		source := p.findDataSource(r.Target)
		if source == nil && p.leavesSecretAlone(r.Target) {
			return readTemplateAnnotation(workload.live, api.AnnotationSecretVersions)
		}
		if source == nil {
			continue
		}

		for key, version := range readSecretVersions(cmp.Or(source.Object, source.live)) {
			if r.ReadsKey(key) {
				entries = append(entries, r.Target.Name+" "+key+" "+version)
			}
		}
	}
	return digestLines(entries)
}

// findDataSource returns the item of a ConfigMap or Secret among the documents, or nil.
func (p *planner) findDataSource(k object.Key) *item {
	i := slices.IndexFunc(p.items, func(it *item) bool { return it.Key == k && !it.doc.IsZero() })
	if i < 0 {
		return nil
	}
	return p.items[i]
}

// leavesSecretAlone reports whether a Secret without an item stays in the release, as
// one does that a rollback or a repair skips.
func (p *planner) leavesSecretAlone(k object.Key) bool {
	if _, isListed := p.release.UIDs[k]; !isListed {
		return false
	}

	_, isRecorded := p.recorded.Find(k)
	return isRecorded
}

// digestLines returns a short digest of a set of lines, or "" if there are none.
func digestLines(lines []string) string {
	if len(lines) == 0 {
		return ""
	}

	sorted := slices.Compact(slices.Sorted(slices.Values(lines)))
	return fmt.Sprintf("%.8x", sha256.Sum256([]byte(strings.Join(sorted, "\n"))))
}

// isVersionChange reports whether a change of a Secret only records that of a value.
func isVersionChange(c FieldChange) bool {
	return c.Path == api.FieldPath(".metadata.annotations", api.AnnotationSecretVersions)
}

func setSecretVersions(o object.Object, text string) (object.Object, error) {
	return setVersionsAnnotation(o, text, "metadata")
}

func setTemplateVersions(workload object.Object, text string) (object.Object, error) {
	return setVersionsAnnotation(workload, text, "spec", "template", "metadata")
}

// setVersionsAnnotation sets api.AnnotationSecretVersions in the metadata at a path,
// unless text is empty.
func setVersionsAnnotation(o object.Object, text string, path ...string) (object.Object, error) {
	if text == "" {
		return o, nil
	}

	tree := o.Tree()
	if err := unstructured.SetNestedField(tree, text, append(path, "annotations", api.AnnotationSecretVersions)...); err != nil {
		return o, fmt.Errorf("annotate %s: %w", o.Key(), err)
	}
	return object.FromTree(tree)
}
