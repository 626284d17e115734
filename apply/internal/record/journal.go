package record

import (
	"encoding/json"
	"slices"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// CopySpec returns the spec for an amendment to edit.
func (h *Holder) CopySpec() api.ReleaseSpec {
	spec := h.Spec
	spec.Inventory = slices.Clone(spec.Inventory)
	spec.UnfinishedHooks = slices.Clone(spec.UnfinishedHooks)
	spec.Journal.Written = slices.Clone(spec.Journal.Written)
	spec.Journal.Extended = slices.Clone(spec.Journal.Extended)
	spec.Journal.Results = slices.Clone(spec.Journal.Results)

	// On Kubernetes, an amendment removes the mark of an interrupted commit.
	if h.HasUnlistedWrites() {
		spec.Journal.Incomplete = true
		spec.PendingHooks = api.PendingRevision
	}
	return spec
}

// HasWritten reports whether the journal lists an object as written ahead of the next revision.
func (h *Holder) HasWritten(k object.Key) bool { return slices.Contains(h.Spec.Journal.Written, k) }

// HasOnlyExtended reports whether only a part of an object's update has been written ahead.
func (h *Holder) HasOnlyExtended(k object.Key) bool {
	return slices.Contains(h.Spec.Journal.Extended, k)
}

// MarkExtended records in spec that a part of an object's update is written, unless an earlier
// apply has written the whole object.
func (h *Holder) MarkExtended(spec *api.ReleaseSpec, k object.Key) {
	if !h.HasWritten(k) || h.HasOnlyExtended(k) {
		spec.Journal.Extended = append(spec.Journal.Extended, k)
	}
}

// EndHooks records that the hooks of the current revision have passed.
func EndHooks(spec *api.ReleaseSpec) {
	spec.PendingHooks = ""
	spec.Installing = false
	DropResults(&spec.Journal, func(result api.JobResult) bool { return result.Phase != "" })
}

// UndoCanary returns the release's progress to its state before a canary, when pendingHooks
// were pending. isDeleted reports which of the canary's objects are removed.
func UndoCanary(spec *api.ReleaseSpec, pendingHooks string, isDeleted func(object.Key) bool) {
	ForgetObjects(spec, isDeleted)
	spec.Canary = nil
	spec.PendingHooks = pendingHooks

	if pendingHooks != api.PendingRevision { // The canary was all that preceded the revision.
		spec.Journal = api.ReleaseJournal{Results: spec.Journal.Results}
		spec.Installing = spec.Installing && pendingHooks != ""
	}
}

// ForgetObjects removes deleted objects from the release's inventory and journal.
func ForgetObjects(spec *api.ReleaseSpec, isDeleted func(object.Key) bool) {
	spec.Inventory = slices.DeleteFunc(spec.Inventory, func(i api.InventoryItem) bool { return isDeleted(ItemKey(i)) })
	spec.Journal.Written = slices.DeleteFunc(spec.Journal.Written, isDeleted)
}

// ForgetRunningCanary keeps a failure from deleting what was created for an earlier canary,
// since objects that are written after it may need that.
func ForgetRunningCanary(spec *api.ReleaseSpec) {
	if spec.Canary != nil && spec.Canary.Failure == "" {
		spec.Canary = nil
	}
}

// FindResult returns the result of a hook or, without a phase, of a Job. It may be nil.
func FindResult(j api.ReleaseJournal, k object.Key, phase string) *api.JobResult {
	for i, r := range j.Results {
		if r.Key == k && r.Phase == phase {
			return &j.Results[i]
		}
	}
	return nil
}

// SetResult adds a result, or replaces that of an earlier run.
func SetResult(j *api.ReleaseJournal, r api.JobResult) {
	if earlier := FindResult(*j, r.Key, r.Phase); earlier != nil {
		*earlier = r
		return
	}
	j.Results = append(j.Results, r)
}

// DropPassedJobs removes the results that go without saying: a Job of the current revision
// that has none has passed.
func DropPassedJobs(spec *api.ReleaseSpec) {
	if spec.PendingHooks != api.PendingRevision {
		DropResults(&spec.Journal, func(r api.JobResult) bool { return r.Phase == "" && r.Verdict == api.VerdictPassed })
	}
}

// DropResults removes the results that match.
func DropResults(j *api.ReleaseJournal, matches func(api.JobResult) bool) {
	j.Results = slices.DeleteFunc(j.Results, matches)
	if len(j.Results) == 0 {
		j.Results = nil // so that an empty journal is omitted
	}
}

// HasUnlistedWrites reports whether an apply may have changed objects that the journal lacks.
func (h *Holder) HasUnlistedWrites() bool {
	if h.Object.IsZero() {
		return false
	}

	interrupted := h.Object.Meta().Annotations[api.AnnotationIncomplete]
	return interrupted != "" && interrupted != h.Spec.Digest || h.Spec.Journal.Incomplete
}

// AnnotationRestartedAt is what 'kubectl rollout restart' sets in a pod template.
const AnnotationRestartedAt = "kubectl.kubernetes.io/restartedAt"

// DescribeRecreation returns the journal's entry for a workload's document.
func DescribeRecreation(workload object.Object) api.Recreation {
	var spec struct {
		Replicas *int32 `json:"replicas"`
	}
	_ = json.Unmarshal(workload.MemberJSON("spec"), &spec) // the dry run has validated it

	r := api.Recreation{Key: workload.Key(), Replicas: spec.Replicas}
	if template, _ := api.PodTemplate(workload); template != nil {
		r.RestartedAt = template.Annotations[AnnotationRestartedAt]
	}
	return r
}

// SetRecreation adds an entry, or replaces that of an earlier attempt.
func SetRecreation(j *api.ReleaseJournal, r api.Recreation) {
	j.Recreating = slices.DeleteFunc(j.Recreating, func(earlier api.Recreation) bool { return earlier.Key == r.Key })
	j.Recreating = append(j.Recreating, r)
}
