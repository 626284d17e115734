package record

import (
	"cmp"
	"fmt"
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

// GetPodLabel returns the value that identifies the pods of a stored release on Kubernetes.
func (h *Holder) GetPodLabel() string { return cmp.Or(h.Spec.PodLabel, h.Object.Name()) }

// FindFreePodLabel returns name, with a number appended if r or a neighbor has that pod label.
func (r *Release) FindFreePodLabel(name string) string {
	used := map[string]bool{r.Spec.PodLabel: true}
	for _, h := range r.Neighbors {
		used[h.GetPodLabel()] = true
	}

	label := name
	for n := 2; used[label]; n++ {
		label = fmt.Sprintf("%s-%d", name, n)
	}
	return label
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

// CopyIdentity copies what a release must have from its first write, so that an interrupted
// apply resumes with the same pod label and finishes its rename.
func CopyIdentity(to *api.ReleaseSpec, from api.ReleaseSpec) {
	to.PodLabel = from.PodLabel
	to.RenamedFrom = from.RenamedFrom
}
