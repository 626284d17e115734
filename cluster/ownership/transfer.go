package ownership

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/structured-merge-diff/v7/fieldpath"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Entry is one entry of managedFields with its decoded field set.
type Entry struct {
	metav1.ManagedFieldsEntry
	Fields *fieldpath.Set
}

// IsApplyOf reports whether e records a manager's server-side apply.
func (e Entry) IsApplyOf(manager string) bool {
	return e.Manager == manager && e.Operation == metav1.ManagedFieldsOperationApply && e.Subresource == ""
}

// ReadEntries decodes the managedFields of an object.
func ReadEntries(o object.Object) ([]Entry, error) {
	var head struct {
		Metadata struct {
			ManagedFields []metav1.ManagedFieldsEntry `json:"managedFields"`
		} `json:"metadata"`
	}
	if err := json.Unmarshal(o.JSON(), &head); err != nil {
		return nil, fmt.Errorf("read managedFields of %s: %w", o.Key(), err)
	}
	var entries []Entry
	for _, e := range head.Metadata.ManagedFields {
		fields, err := decodeSet(e.FieldsV1)
		if err != nil {
			return nil, fmt.Errorf("read managedFields of %s: %w", o.Key(), err)
		}
		entries = append(entries, Entry{e, fields})
	}
	return entries, nil
}

// IsShared reports whether anybody but manager owns a field of live that doc names.
func IsShared(live map[string]any, manager string, doc map[string]any) (bool, error) {
	meta, _ := live["metadata"].(map[string]any)
	entries, _ := meta["managedFields"].([]any)
	for _, e := range entries {
		entry, _ := e.(map[string]any)
		if entry["manager"] == manager {
			continue
		}
		// Most other entries are of the status alone, and need no decoding.
		fields, _ := entry["fieldsV1"].(map[string]any)
		fields = maps.Clone(fields)
		maps.DeleteFunc(fields, func(step string, _ any) bool {
			_, named := doc[strings.TrimPrefix(step, "f:")]
			return !named
		})
		if len(fields) == 0 {
			continue
		}
		text, err := object.Marshal(fields)
		if err != nil {
			return false, err
		}
		set := fieldpath.NewSet()
		if err := set.FromJSON(bytes.NewReader(text)); err != nil {
			return false, fmt.Errorf("read managedFields: %w", err)
		}
		if !SelectPresent(set.Leaves(), doc).Empty() {
			return true, nil
		}
	}
	return false, nil
}

// FindApplied returns the fields that a manager has applied.
func FindApplied(entries []Entry, manager string) *fieldpath.Set {
	for _, e := range entries {
		if e.IsApplyOf(manager) {
			return e.Fields
		}
	}
	return fieldpath.NewSet()
}

func decodeSet(f *metav1.FieldsV1) (*fieldpath.Set, error) {
	set := fieldpath.NewSet()
	if f == nil {
		return set, nil
	}
	return set, set.FromJSON(bytes.NewReader(f.GetRawBytes()))
}

// EncodeSet returns a field set in its API form, or nil for an empty set.
func EncodeSet(set *fieldpath.Set) (*metav1.FieldsV1, error) {
	if set.Empty() {
		return nil, nil
	}
	text, err := set.ToJSON()
	if err != nil {
		return nil, err
	}
	// Sorted keys give a plan file one spelling, which its checksum needs.
	tree, err := object.Unmarshal(text)
	if err != nil {
		return nil, err
	}
	if text, err = object.Marshal(tree); err != nil {
		return nil, err
	}
	f := new(metav1.FieldsV1)
	return f, f.UnmarshalJSON(text)
}

// Transfer returns live with its managedFields changed as t says for manager.
// A nil t changes nothing.
func Transfer(live object.Object, manager string, t *api.FieldTransfer) (object.Object, error) {
	if t == nil {
		return live, nil
	}
	entries, err := ReadEntries(live)
	if err != nil {
		return live, err
	}
	take, err := decodeSet(t.Take)
	if err != nil {
		return live, fmt.Errorf("read transfer.take: %w", err)
	}
	release, err := decodeSet(t.Release)
	if err != nil {
		return live, fmt.Errorf("read transfer.release: %w", err)
	}
	if !slices.ContainsFunc(entries, func(e Entry) bool { return e.IsApplyOf(manager) }) {
		entries = append(entries, Entry{metav1.ManagedFieldsEntry{
			Manager: manager, Operation: metav1.ManagedFieldsOperationApply, APIVersion: live.APIVersion(), FieldsType: "FieldsV1",
		}, fieldpath.NewSet()})
	}
	var out []metav1.ManagedFieldsEntry
	for _, e := range entries {
		if e.IsApplyOf(manager) {
			e.Fields, e.APIVersion = e.Fields.Union(take), cmp.Or(t.APIVersion, e.APIVersion)
		} else if slices.Contains(t.From, e.Manager) {
			e.Fields = e.Fields.Difference(take)
		}
		if e.Manager == manager {
			e.Fields = e.Fields.Difference(release)
		}
		if e.FieldsV1, err = EncodeSet(e.Fields); err != nil {
			return live, err
		}
		// Without any entry, the next apply would give all fields to "before-first-apply".
		if e.FieldsV1 != nil || e.IsApplyOf(manager) {
			out = append(out, e.ManagedFieldsEntry)
		}
	}
	text, err := object.Marshal(out)
	if err != nil {
		return live, err
	}
	tree := live.Tree()
	meta, _ := tree["metadata"].(map[string]any)
	if meta["managedFields"], err = object.Unmarshal(text); err != nil {
		return live, err
	}
	return object.FromTree(tree)
}
