package hook

import (
	"context"
	"fmt"
	"slices"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/podstate"
)

// Operation is what a plan does to its release.
type Operation int

const (
	// Apply applies new or unchanged documents.
	Apply Operation = iota
	// Rollback restores an earlier revision.
	Rollback
	// Repair corrects or completes the current revision.
	Repair
	// Delete deletes the release and its objects.
	Delete
	// Orphan deletes the release, but leaves its objects.
	Orphan
)

// Planned is a hook that a plan runs.
type Planned struct {
	Key object.Key
	Run Run
	// Replaces is the UID of the ordinary object that the hook replaces, or "".
	Replaces string
}

// StopInput is what [FindStops] works from.
type StopInput struct {
	Release   Release
	Operation Operation
	// RepeatsRevision says that the plan only restores the current revision.
	RepeatsRevision bool
	Planned         []Planned
	// DeletionDocuments are the documents from which an unfinished deletion would have taken
	// its hooks. They are empty if the plan is itself a deletion.
	DeletionDocuments []object.Object
	// Orphaned has the objects that the plan leaves in the cluster, and Ordinary has the
	// objects that it applies as ordinary documents without replacing them.
	Orphaned, Ordinary map[object.Key]bool
}

// Stop is a hook that is deleted, if it still exists, and whose pods are then waited for.
// plan.RunningHook documents the fields.
type Stop struct {
	Key      object.Key
	UID      string
	MustStop bool
	KeptUID  string
}

// StopResult is the result of [FindStops].
type StopResult struct {
	Stops []Stop
	// Warnings may have duplicates.
	Warnings []string
}

// FindStops returns the hooks that earlier applies or deletions have left running, and that
// the plan does not resume.
func FindStops(ctx context.Context, r Reader, in StopInput) (StopResult, error) {
	f := &stopFinder{StopInput: in, reader: r}
	if err := f.findCandidates(ctx); err != nil {
		return StopResult{}, err
	}
	if err := f.stopLiveHooks(ctx); err != nil {
		return StopResult{}, err
	}

	if in.mayFollowAbandonedApply() || in.mayFollowDeletion() || len(f.candidates) > 0 {
		if err := f.awaitAbandonedPods(ctx); err != nil {
			return StopResult{}, err
		}
	}

	mustStop := in.Operation == Apply || len(in.listPlannedWithPods()) > 0
	for i := range f.result.Stops {
		f.result.Stops[i].MustStop = mustStop
	}
	return f.result, nil
}

// MayStop reports whether a live object is a hook of the release, or is replaced by a planned hook.
func MayStop(live object.Object, namespace, release string, planned []Planned) bool {
	isReplacement := func(h Planned) bool { return h.Key == live.Key() && h.Replaces == live.Meta().UID }
	return !live.IsZero() && (BelongsTo(live, namespace, release) || slices.ContainsFunc(planned, isReplacement))
}

// mayFollowAbandonedApply reports whether the plan may give up an apply whose hooks still run.
func (in StopInput) mayFollowAbandonedApply() bool {
	if in.Operation == Apply {
		return in.Release.Spec.PendingHooks != "" || in.Release.IsIncomplete
	}
	return in.Operation == Rollback || in.Operation == Delete
}

// mayFollowDeletion reports whether a deletion may have stopped at a pre-delete hook, which
// leaves no trace in the record.
func (in StopInput) mayFollowDeletion() bool {
	isDeletion := in.Operation == Delete || in.Operation == Orphan
	return !isDeletion && !in.RepeatsRevision && in.Release.HasDeleteHooks()
}

func (in StopInput) listPlannedWithPods() (keys []object.Key) {
	for _, h := range in.Planned {
		if hasPods(h.Key) {
			keys = append(keys, h.Key)
		}
	}
	return keys
}

// resumes reports whether the plan waits for a live hook instead of starting it again.
func (in StopInput) resumes(live object.Object) bool {
	return slices.ContainsFunc(in.Planned, func(h Planned) bool { return h.Key == live.Key() && h.Run.HasCreated(live) })
}

// listRecordedWithPods returns the Jobs and Pods that are hooks of the current revision or of
// an incomplete apply.
func (r Release) listRecordedWithPods() (keys []object.Key) {
	for _, result := range r.Spec.Journal.Results {
		if result.Phase != "" {
			keys = append(keys, result.Key)
		}
	}
	for k, doc := range r.Documents {
		if spec, _ := Parse(doc); spec.Runs() {
			keys = append(keys, k)
		}
	}

	return slices.DeleteFunc(keys, func(k object.Key) bool { return !hasPods(k) })
}

// stopFinder is one call of FindStops.
type stopFinder struct {
	StopInput
	reader Reader
	// candidates are the Jobs and Pods that may be running as hooks, sorted by key.
	candidates []object.Key
	result     StopResult
}

// findCandidates sets f.candidates. A plan that repeats the current revision only warns of
// the hooks of an unfinished deletion.
func (f *stopFinder) findCandidates(ctx context.Context) error {
	keys := f.listPlannedWithPods()
	if f.mayFollowAbandonedApply() {
		keys = append(keys, f.Release.listRecordedWithPods()...)
	}

	deleteHooks, err := f.listRunningDeleteHooks(ctx)
	if err != nil {
		return err
	}

	for _, k := range deleteHooks {
		if !f.RepeatsRevision {
			keys = append(keys, k)
		} else if !slices.Contains(keys, k) {
			f.warn("hook %s of an unfinished deletion is still running; delete it with kubectl to stop it", k)
		}
	}

	f.candidates = sortKeys(keys)
	return nil
}

// listRunningDeleteHooks returns the hooks that an unfinished deletion has left running.
func (f *stopFinder) listRunningDeleteHooks(ctx context.Context) (keys []object.Key, _ error) {
	for _, doc := range f.DeletionDocuments {
		if !hasPods(doc.Key()) || !RunsOnDelete(doc) {
			continue
		}

		live, err := f.reader.Get(ctx, doc.Key())
		switch {
		case apierrors.IsForbidden(err):
			f.warnOfUnreadableHook(doc.Key())
		case err != nil:
			return nil, err
		case f.Release.owns(live) && !HasEnded(live):
			keys = append(keys, doc.Key())
		}
	}
	return sortKeys(keys), nil
}

// stopLiveHooks stops the candidates whose objects exist and have not ended.
func (f *stopFinder) stopLiveHooks(ctx context.Context) error {
	for _, k := range f.candidates {
		live, err := f.reader.Get(ctx, k)
		switch {
		case apierrors.IsForbidden(err):
			f.warnOfUnreadableHook(k)
		case err != nil:
			return err
		case f.Ordinary[k], !MayStop(live, f.Release.Namespace, f.Release.Name, f.Planned), HasEnded(live), f.resumes(live):
			continue
		case f.Orphaned[k]:
			f.warn("hook %s is orphaned and keeps running; delete it with kubectl to stop it", k)
		default:
			f.result.Stops = append(f.result.Stops, Stop{Key: k, UID: live.Meta().UID})
		}
	}
	return nil
}

// awaitAbandonedPods makes the plan wait for the pods of deleted hooks. These pods can outlive
// the release's record, so it searches the namespaces of the release and of the candidates.
func (f *stopFinder) awaitAbandonedPods(ctx context.Context) error {
	namespaces := []string{f.Release.Namespace}
	for _, k := range f.candidates {
		if !slices.Contains(namespaces, k.Namespace) {
			namespaces = append(namespaces, k.Namespace)
		}
	}

	for _, namespace := range namespaces {
		hasCandidates := slices.ContainsFunc(f.candidates, func(k object.Key) bool { return k.Namespace == namespace })
		pods, err := f.reader.List(ctx, api.Pod, api.ListOptions{Namespace: namespace})
		switch {
		case apierrors.IsForbidden(err) && hasCandidates:
			f.warn("you may not list the pods of namespace %s, so it is unknown whether a deleted hook is still running", namespace)
			continue
		case apierrors.IsForbidden(err), apierrors.IsNotFound(err):
			continue
		case err != nil:
			return fmt.Errorf("read the pods of hooks: %w", err)
		}

		for _, pod := range pods.Items {
			if err := f.awaitIfAbandoned(ctx, pod); err != nil {
				return err
			}
		}
	}
	return nil
}

// awaitIfAbandoned makes the plan wait for a pod, if a hook has left it running.
func (f *stopFinder) awaitIfAbandoned(ctx context.Context, pod object.Object) error {
	stop := Stop{Key: pod.Key(), UID: pod.Meta().UID}
	if isJobPod(pod) {
		stop = Stop{Key: api.Job.Key(pod.Namespace(), pod.Controller().Name), UID: pod.Controller().UID}
	}

	// Earlier versions of Writ did not annotate the pods of a Job.
	isOfCandidate := isJobPod(pod) && slices.Contains(f.candidates, stop.Key)
	isOfRelease := isOfCandidate || hasRunOf(pod, f.Release.Namespace, f.Release.Name)
	isAwaited := slices.ContainsFunc(f.result.Stops, func(other Stop) bool { return other.UID == stop.UID })
	if !isOfRelease || isAwaited {
		return nil
	}
	if decoded, err := api.Decode[corev1.Pod](pod); err != nil || podstate.Ended(decoded) {
		return err
	}

	hasLostJob := pod.Controller() == nil && pod.Meta().Labels[batchv1.JobNameLabel] != ""
	isAbandoned := pod.Meta().DeletionTimestamp != "" || hasLostJob
	if isJobPod(pod) {
		job, err := f.reader.Get(ctx, stop.Key)
		if apierrors.IsForbidden(err) {
			f.warnOfUnreadableHook(stop.Key)
			return nil
		}
		if err != nil {
			return err
		}

		if !job.IsZero() {
			stop.KeptUID = job.Meta().UID
		}
		isJobGone := stop.KeptUID != stop.UID
		isAbandoned = isJobGone || (isAbandoned && HasEnded(job))
	}

	if isAbandoned {
		f.result.Stops = append(f.result.Stops, stop)
	}
	return nil
}

func (f *stopFinder) warnOfUnreadableHook(k object.Key) {
	f.warn("you may not read hook %s, so it is unknown whether it is still running", k)
}

func (f *stopFinder) warn(format string, args ...any) {
	f.result.Warnings = append(f.result.Warnings, fmt.Sprintf(format, args...))
}
