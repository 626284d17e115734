package diff

import (
	"encoding/json"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/object"
)

// Owner is who set a field last, as metadata.managedFields tells.
type Owner struct {
	// Manager is the program's name, such as "kubectl-edit".
	Manager string    `json:"manager"`
	Time    time.Time `json:"time,omitzero"`
}

// Owners tells by path who set the fields of one object.
type Owners map[string]Owner

// OwnersOf reads an object's managedFields. What cannot be read is nobody's.
func OwnersOf(o object.Object) Owners {
	if o.IsZero() {
		return Owners{}
	}
	return ReadOwners(o.Tree())
}

// ReadOwners is OwnersOf for a decoded object.
func ReadOwners(tree map[string]any) Owners {
	out := Owners{}
	meta, _ := tree["metadata"].(map[string]any)
	entries, _ := meta["managedFields"].([]any)
	for _, e := range entries {
		entry, _ := e.(map[string]any)
		if entry["subresource"] == "status" {
			continue
		}
		var owner Owner
		owner.Manager, _ = entry["manager"].(string)
		text, _ := entry["time"].(string)
		if t, err := time.Parse(time.RFC3339, text); err == nil {
			owner.Time = t.UTC()
		}
		walkFields(entry["fieldsV1"], "", func(path string) {
			if old, ok := out[path]; !ok || old.Time.Before(owner.Time) {
				out[path] = owner
			}
		})
	}
	return out
}

// Of returns who set the field at path: this field, the latest of those below
// it, or the list or struct that it is part of.
func (o Owners) Of(path string) (Owner, bool) {
	if owner, ok := o[path]; ok {
		return owner, true
	}
	var latest Owner
	found := false
	for p, owner := range o {
		if below(p, path) && (!found || latest.Time.Before(owner.Time) || latest.Time.Equal(owner.Time) && owner.Manager < latest.Manager) {
			latest, found = owner, true
		}
	}
	if found {
		return latest, true
	}
	for p, owner := range o {
		if below(path, p) {
			return owner, true
		}
	}
	return Owner{}, false
}

// below reports whether path is of a part of what is at parent.
func below(path, parent string) bool {
	rest, ok := strings.CutPrefix(path, parent)
	return ok && (strings.HasPrefix(rest, ".") || strings.HasPrefix(rest, "["))
}

// Applied returns which fields a manager has applied, as text to compare; empty
// where it has applied none.
func Applied(o object.Object, manager string) string {
	for _, e := range managed(o) {
		if e.Manager == manager && e.Operation == metav1.ManagedFieldsOperationApply && e.Subresource == "" && e.FieldsV1 != nil {
			return string(e.FieldsV1.GetRawBytes())
		}
	}
	return ""
}

func managed(o object.Object) []metav1.ManagedFieldsEntry {
	var head struct {
		Metadata struct {
			ManagedFields []metav1.ManagedFieldsEntry `json:"managedFields"`
		} `json:"metadata"`
	}
	if o.IsZero() || json.Unmarshal(o.JSON(), &head) != nil {
		return nil
	}
	return head.Metadata.ManagedFields
}

// IsControllerManager reports whether the name of a field manager is that of a controller.
func IsControllerManager(manager string) bool {
	return strings.Contains(manager, "controller") || strings.Contains(manager, "operator") || strings.HasPrefix(manager, "kube-")
}
