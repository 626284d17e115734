package job

import (
	"cmp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/podstate"
)

// The delay before failed pods are replaced: firstDelay after the first
// round of failures, then twice as long each time, up to maxDelay.
const firstDelay, maxDelay = 10 * time.Second, 6 * time.Minute

func computeDelay(round int) time.Duration { return min(maxDelay, firstDelay<<min(round-1, 16)) }

// scale decides which pods there should be.
func (p *decision) scale(in input, pods census) {
	want, succeeded := 1, p.countSucceeded(in.job)
	if in.job.Spec.Parallelism != nil {
		want = int(*in.job.Spec.Parallelism)
	}
	if in.job.Spec.Completions != nil {
		want = min(want, int(*in.job.Spec.Completions)-succeeded)
	} else if succeeded > 0 {
		want = min(want, len(pods.active)) // The work is done; nobody new.
	}
	if p.deletePods(p.findSurplus(in, pods.active, want)); len(p.delete) > 0 {
		return // The deletions start the next step.
	}
	occupants := pods.active
	if replacesOnlyFailed(in.job) {
		occupants = slices.Concat(occupants, pods.terminating)
	}
	missing := min(want-len(occupants), maxBatch)
	if missing <= 0 || api.IsHeld(in.job.Annotations) {
		return
	}
	switch left := backoff(in); {
	case left > 0 && in.job.Spec.BackoffLimitPerIndex == nil:
		p.wait(left)
	case isIndexed(in.job):
		p.create = p.chooseIndexes(in, occupants, missing)
	default:
		p.create = make([]attempt, missing)
	}
}

// findSurplus returns the active pods beyond want, and in an Indexed Job those
// without an open index of their own. It keeps the pods that have come furthest.
func (p *decision) findSurplus(in input, active []pod, want int) (surplus []pod) {
	indexed := isIndexed(in.job)
	if !indexed && len(active) <= want {
		return nil
	}
	rankOrigin := func(q pod) int {
		if api.IsAdopted(q.Labels) {
			return 1
		}
		return 0
	}
	kept, taken := 0, map[int]bool{}
	for _, q := range slices.SortedFunc(slices.Values(active), func(a, b pod) int {
		return cmp.Or(cmp.Compare(rankOrigin(a), rankOrigin(b)), cmp.Compare(progress(b.Pod), progress(a.Pod)),
			a.CreationTimestamp.Compare(b.CreationTimestamp.Time), strings.Compare(a.Name, b.Name))
	}) {
		index := findIndex(in.job, q)
		if kept == want || indexed && (taken[index] || !p.isOpen(index)) {
			surplus = append(surplus, q)
			continue
		}
		kept++
		taken[index] = true
	}
	return surplus
}

func progress(p *corev1.Pod) int {
	switch {
	case p.Spec.NodeName == "":
		return 0
	case p.Status.Phase != corev1.PodRunning:
		return 1
	case !podstate.IsReady(p):
		return 2
	}
	return 3
}

// backoff returns how much longer to wait before failed pods are replaced: by
// how many have failed, per parallel pod, since the last success.
func backoff(in input) time.Duration {
	var success, last time.Time
	for _, p := range in.pods {
		if p.phase() == corev1.PodSucceeded && podstate.EndTime(p.Pod).After(success) {
			success = podstate.EndTime(p.Pod)
		}
	}
	n := 0
	for _, p := range in.pods {
		if t := podstate.EndTime(p.Pod); p.phase() == corev1.PodFailed && (p.DeletionTimestamp == nil || p.tracked()) && t.After(success) {
			n++
			if t.After(last) {
				last = t
			}
		}
	}
	if n == 0 {
		return 0
	}
	parallel := 1
	if in.job.Spec.Parallelism != nil {
		parallel = max(1, int(*in.job.Spec.Parallelism))
	}
	round := (n + parallel - 1) / parallel
	return computeDelay(round) - in.now.Sub(last)
}
