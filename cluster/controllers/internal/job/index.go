package job

import (
	"strconv"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/internal/indexset"
	"github.com/writ-dev/writ/internal/podstate"
)

// noIndex stands for a missing index, or one that the Job does not have.
const noIndex = -1

// attempt is a pod's place in an Indexed Job: its index, and the counted and
// ignored failures of that index before it.
type attempt struct{ index, failures, ignored int }

func (a attempt) number() int { return a.failures + a.ignored }

func isIndexed(job *batchv1.Job) bool {
	return job.Spec.CompletionMode != nil && *job.Spec.CompletionMode == batchv1.IndexedCompletion && job.Spec.Completions != nil
}

func findIndex(job *batchv1.Job, q pod) int {
	if !isIndexed(job) {
		return noIndex
	}
	index, err := strconv.Atoi(q.Annotations[batchv1.JobCompletionIndexAnnotation])
	if err != nil || index < 0 || index >= int(*job.Spec.Completions) {
		return noIndex
	}
	return index
}

func readAttempt(job *batchv1.Job, q pod) attempt {
	read := func(annotation string) int {
		n, _ := strconv.ParseUint(q.Annotations[annotation], 10, 31) // 0 if it is missing
		return int(n)
	}
	return attempt{findIndex(job, q), read(batchv1.JobIndexFailureCountAnnotation), read(batchv1.JobIndexIgnoredFailureCountAnnotation)}
}

// followAttempt returns the attempt that replaces a failed pod.
func followAttempt(job *batchv1.Job, q pod) attempt {
	a := readAttempt(job, q)
	if isCountedFailure(job, q) {
		a.failures++
	} else {
		a.ignored++
	}
	return a
}

// parseIndexes drops the indexes that the Job does not have, and a malformed rest.
func parseIndexes(job *batchv1.Job, text string) indexset.Set {
	s, _ := indexset.Parse(text)
	s.Truncate(int(*job.Spec.Completions))
	return s
}

func (p *decision) readIndexes(job *batchv1.Job) {
	if !isIndexed(job) {
		return
	}
	p.completed = parseIndexes(job, job.Status.CompletedIndexes)
	if job.Status.FailedIndexes != nil {
		p.failed = parseIndexes(job, *job.Status.FailedIndexes)
	}
}

// isOpen reports whether an index has neither completed nor failed.
func (p *decision) isOpen(index int) bool {
	return index != noIndex && !p.completed.Has(index) && !p.failed.Has(index)
}

// endIndexes records the indexes that ended pods complete or fail. Success goes first.
func (p *decision) endIndexes(job *batchv1.Job, ended []pod) {
	for _, q := range ended {
		if index := findIndex(job, q); q.phase() == corev1.PodSucceeded && p.isOpen(index) {
			p.completed.Add(index)
		}
	}
	limit := job.Spec.BackoffLimitPerIndex
	if limit == nil {
		return
	}
	for _, q := range ended {
		action, _ := matchFailurePolicy(job, q)
		if a := followAttempt(job, q); p.isOpen(a.index) && (action == batchv1.PodFailurePolicyActionFailIndex || a.failures > int(*limit)) {
			p.failed.Add(a.index)
		}
	}
}

// findHolders returns the last failed pod of each open index that has no active pod,
// if the Job limits failures per index.
func (p *decision) findHolders(job *batchv1.Job, pods census) map[int]pod {
	if job.Spec.BackoffLimitPerIndex == nil {
		return nil
	}
	holders := map[int]pod{}
	for _, q := range pods.ended {
		a := readAttempt(job, q)
		if last, ok := holders[a.index]; p.isOpen(a.index) && (!ok || a.number() > readAttempt(job, last).number()) {
			holders[a.index] = q
		}
	}
	for _, q := range pods.active {
		delete(holders, findIndex(job, q))
	}
	return holders
}

// retry is the next attempt of an index, and its earliest time.
type retry struct {
	attempt
	at time.Time
}

// findRetries returns the next attempt of each index that has failed before.
func findRetries(in input) map[int]retry {
	if in.job.Spec.BackoffLimitPerIndex == nil {
		return nil
	}
	retries := map[int]retry{}
	for _, q := range in.pods {
		r := retry{attempt: readAttempt(in.job, q)}
		// A deleted pod without the finalizer may have been stopped by the controller.
		deleted := q.DeletionTimestamp != nil
		if deleted && q.tracked() && q.phase() != corev1.PodSucceeded || !deleted && q.phase() == corev1.PodFailed {
			r.attempt = followAttempt(in.job, q)
			r.at = podstate.EndTime(q.Pod).Add(computeDelay(r.number()))
		}
		if r.number() > retries[r.index].number() {
			retries[r.index] = r
		}
	}
	return retries
}

// chooseIndexes returns attempts for up to n of the lowest open indexes without a pod.
func (p *decision) chooseIndexes(in input, occupants []pod, n int) (chosen []attempt) {
	occupied, retries := map[int]bool{}, findRetries(in)
	for _, q := range occupants {
		occupied[findIndex(in.job, q)] = true
	}
	for index := range p.completed.Missing(int(*in.job.Spec.Completions)) {
		if n == 0 {
			break
		}
		if occupied[index] || p.failed.Has(index) {
			continue
		}
		n-- // An index that waits keeps its place, which bounds the pods that hold a count.
		r := retries[index]
		if r.index = index; r.at.After(in.now) {
			p.wait(r.at.Sub(in.now))
		} else {
			chosen = append(chosen, r.attempt)
		}
	}
	return chosen
}
