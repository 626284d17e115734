package record

import (
	"slices"

	"github.com/writ-dev/writ/cluster/api"
)

// Identify returns the entry by which a renamed release remembers h.
func (h *Holder) Identify() api.FormerRelease {
	return api.FormerRelease{Name: h.Object.Name(), UID: h.Object.Meta().UID, Revision: h.Spec.Revision}
}

// IsRenamedFrom reports whether h continues another release, which need not have a record.
func (h *Holder) IsRenamedFrom(other *Holder) bool {
	if other.Object.IsZero() {
		return false
	}
	return slices.ContainsFunc(h.Spec.RenamedFrom, func(former api.FormerRelease) bool { return former.UID == other.Object.Meta().UID })
}

// ListFormerNames returns the earlier names of the release that nobody has applied since.
func (r *Release) ListFormerNames() (names []string) {
	for _, former := range r.Spec.RenamedFrom {
		isReused := func(h *Holder) bool { return h.Object.Name() == former.Name && h.Identify() != former }
		if !slices.ContainsFunc(r.Neighbors, isReused) {
			names = append(names, former.Name)
		}
	}
	return names
}
