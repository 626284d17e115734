package change

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/internal/desired"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/apply/internal/plan"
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

// versioner gives Secrets and their readers their versions.
type versioner struct{ *Set }

// planSecretVersions adds api.AnnotationSecretVersions to what is sent for a Secret or
// for its reader. The apply order puts the Secrets into p.Items before their readers.
func (p *versioner) planSecretVersions(it *Item) (err error) {
	switch {
	case secret.Is(it.Key) && !lower.HasTemplate(it.Document): // generated credentials have rotations
		it.Object, err = setSecretVersions(it.Object, p.advanceVersions(it).String())
	case it.followsValues():
		it.Object, err = desired.SetTemplateVersions(it.Object, p.digestReadVersions(it))
	}
	return err
}

// advanceVersions returns the versions that a Secret has after the apply.
func (p *versioner) advanceVersions(it *Item) secretVersions {
	current := readSecretVersions(it.Live)

	// Pods may still have the values of a Secret that was deleted, so recreating it
	// changes every key. Its UID keeps the new versions apart from the lost ones.
	uid := p.Record.UIDs[it.Key]
	isRecreated := it.Live.IsZero() && uid != ""
	if !it.Live.IsZero() {
		uid = it.Live.Meta().UID
	}

	live := order.ReadData(it.Live)
	next := secretVersions{}
	for key, wanted := range order.ReadData(it.Object) {
		old, exists := live[key]
		isChanged := exists && manifest.DecodeSecretValue(old) != manifest.DecodeSecretValue(wanted)

		if isChanged || isRecreated {
			next[key] = desired.DigestLines([]string{uid, current[key]})
		} else if current[key] != "" {
			next[key] = current[key]
		}
	}
	return next
}

// digestReadVersions returns a digest of the versions that a workload reads, or "" if
// none of its Secret values has changed yet.
func (p *versioner) digestReadVersions(workload *Item) string {
	var entries []string
	for _, r := range reference.ListDataSources(workload.Document) {
		if !secret.Is(r.Target) {
			continue
		}

		source := p.findDataSource(r.Target)
		if source == nil && p.leavesSecretAlone(r.Target) {
			return manifest.ReadTemplateAnnotation(workload.Live, api.AnnotationSecretVersions)
		}
		if source == nil {
			continue
		}

		for key, version := range readSecretVersions(cmp.Or(source.Object, source.Live)) {
			if r.ReadsKey(key) {
				entries = append(entries, r.Target.Name+" "+key+" "+version)
			}
		}
	}
	return desired.DigestLines(entries)
}

// leavesSecretAlone reports whether a Secret without an item stays in the release, as
// one does that a rollback or a repair skips.
func (p *versioner) leavesSecretAlone(k object.Key) bool {
	if _, isListed := p.Record.UIDs[k]; !isListed {
		return false
	}

	_, isRecorded := p.Recorded.Find(k)
	return isRecorded
}

// isVersionChange reports whether a change of a Secret only records that of a value.
func isVersionChange(c plan.FieldChange) bool {
	return c.Path == api.FieldPath(".metadata.annotations", api.AnnotationSecretVersions)
}

func setSecretVersions(o object.Object, text string) (object.Object, error) {
	return desired.SetVersionsAnnotation(o, text, "metadata")
}
