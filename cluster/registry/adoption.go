package registry

import (
	"bytes"
	"fmt"
	"maps"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// recordAdoption keeps owner references from conferring identity. An object acts for
// its controller only if the control plane created it for that controller, or it is
// returning unchanged to the workload that orphaned it. Any other is labelled as
// adopted. live is zero on create.
func (t *tx) recordAdoption(k api.Kind, next, live object.Object) (object.Object, error) {
	if !access.HasMakers(k) || live.IsZero() && t.u.system() {
		return next, nil
	}
	was, now := access.FindMaker(live), access.FindMaker(next)
	adopted, origin := api.IsAdopted(next.Meta().Labels), next.Meta().Annotations[api.AnnotationOrphanedFrom]
	wasAdopted, wasOrigin := adopted, origin
	if origin != "" && !t.u.system() && !live.IsZero() && !isContentEqual(next, live) {
		origin = ""
	}
	switch {
	case now == nil && was != nil:
		unchanged := maps.Equal(next.Meta().Labels, live.Meta().Labels) && isContentEqual(next, live)
		origin = ""
		if w, ok := access.WorkloadOf(view{t}, live); ok && !adopted && unchanged {
			origin = w.String()
		}
		adopted = false
	case now == nil || was != nil && was.UID == now.UID && was.Kind == now.Kind && was.Name == now.Name:
	case api.ControllerRevision.Is(next): // see authorizeRevision
		origin = ""
	default:
		w, ok := access.WorkloadOf(view{t}, next)
		returns := ok && was == nil && w.String() == origin
		adopted, origin = !returns && !(live.IsZero() && t.isRunByHand(k, next)), ""
		if adopted && !t.u.system() {
			t.warnings = append(t.warnings, fmt.Sprintf("metadata.ownerReferences: %s %s did not create this %s, so it gets no access from that workload's Dependencies", now.Kind, now.Name, k.Kind))
		}
	}
	if adopted == wasAdopted && origin == wasOrigin {
		return next, nil
	}
	tree, mark := next.Tree(), ""
	if adopted {
		mark = "true"
	}
	setMetadataKey(tree, "labels", api.LabelAdopted, mark)
	setMetadataKey(tree, "annotations", api.AnnotationOrphanedFrom, origin)
	return object.FromTree(tree)
}

func isContentEqual(a, b object.Object) bool {
	return bytes.Equal(a.MemberJSON("spec"), b.MemberJSON("spec")) && bytes.Equal(a.MemberJSON("data"), b.MemberJSON("data"))
}

// carryAdoption keeps the server's marks in an update that omits them.
func carryAdoption(tree, was map[string]any) {
	for field, key := range map[string]string{"labels": api.LabelAdopted, "annotations": api.AnnotationOrphanedFrom} {
		old, _ := metadata(was)[field].(map[string]any)
		if value, _ := old[key].(string); value != "" {
			setMetadataKey(tree, field, key, value)
		}
	}
}

// setMetadataKey sets a label or an annotation, or removes it if value is empty.
func setMetadataKey(tree map[string]any, field, key, value string) {
	entries := child(metadata(tree), field)
	if entries[key] = value; value == "" {
		delete(entries, key)
	}
	if len(entries) == 0 {
		delete(metadata(tree), field)
	}
}
