package order

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/protect"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render/annotation"
)

// Fate is what becomes of the pods of a pruned workload that is still needed.
type Fate struct {
	Key object.Key
	// MakesWayFor is the workload whose pods cannot start beside them, and Why is the reason.
	// If it is zero, they retire: they serve until the release is ready.
	MakesWayFor object.Key
	Why         string
}

// ListFates returns the fates of the pruned workloads that cannot simply go with the commit.
// It needs no dry run. [Compute] takes the result as Change.IsDeferred and Change.MakesWayFor.
func ListFates(in Input) (fates []Fate, warnings []string) {
	g := buildGraph(in)
	for isChanged := true; isChanged; {
		isChanged = false
		for _, n := range g.workloads {
			isDecided := slices.ContainsFunc(fates, func(f Fate) bool { return f.Key == n.Key })
			if isDecided || !n.isDeleted() || !IsLongRunning(n.Live) || countPods(n.Live).wanted == 0 || !g.isStillNeeded(n) {
				continue
			}

			fate := Fate{Key: n.Key}
			if blocked, why := g.findBlocked(n); blocked != nil {
				fate.MakesWayFor, fate.Why = blocked.Key, why
			} else {
				n.IsDeferred = true
				g.warnOfUnawaited(n)
			}
			fates = append(fates, fate)
			isChanged = true
		}
	}
	return fates, g.result.Warnings
}

// isStillNeeded reports whether a pruned workload may get requests until the release is ready.
func (g *graph) isStillNeeded(old *node) bool {
	if old.isFailedAttempt() {
		return false
	}
	if old.LeftBy != "" || old.IsLeftOver || protect.IsPrunedLast(old.Live) {
		return true
	}
	if slices.ContainsFunc(g.workloads, func(n *node) bool { return maySucceed(n, old) }) {
		return true
	}

	for _, o := range g.listSurroundings(api.Service, old.Key.Namespace) {
		s := g.services[o.Key()]
		if !slices.ContainsFunc(old.running, buildForm(o, object.Object{}).selects) {
			continue
		}
		if s == nil || !s.isDeleted() || slices.ContainsFunc(g.callers[s.Key], g.mayEnd) {
			return true
		}

		isUpdated := func(n *node) bool { return n.IsWritten && n.next != nil && n.hasReadyPods() }
		if !g.isEnforced && old.hasReadyPods() && slices.ContainsFunc(g.workloads, isUpdated) {
			return true
		}
	}
	return false
}

// isFailedAttempt reports whether a pruned workload is in no revision and has never become ready.
func (n *node) isFailedAttempt() bool {
	return n.IsFromAttempt && n.Recorded.IsZero() && n.LeftBy == "" && !n.hasReadyPods()
}

// mayEnd reports whether something makes a call until the apply replaces it. Only the dry run
// tells which updates replace pods.
func (g *graph) mayEnd(c call) bool {
	isIdle := len(c.caller.running) > 0 && !c.caller.mayHaveTraffic()
	if isIdle || !c.isRunning() {
		return false
	}
	if g.RevokesAtOnce && c.isRevoked() {
		return false
	}
	return c.isEnding() || c.caller.IsWritten
}

// maySucceed reports whether a workload may be the new form of a pruned one. Documents do not
// declare renames.
func maySucceed(n, old *node) bool {
	isNew := n.Live.IsZero() || n.Recorded.IsZero() || n.IsFromAttempt && !n.hasReadyPods()
	return isNew && IsLongRunning(n.Desired) && (n.Key.Namespace == old.Key.Namespace || n.Key.Name == old.Key.Name)
}

// MaySucceed reports whether the workload of one change may be the new form of the pruned workload of another.
func MaySucceed(next, old Change) bool { return maySucceed(&node{Change: next}, &node{Change: old}) }

func (g *graph) warnOfUnawaited(old *node) {
	for _, n := range g.workloads {
		if maySucceed(n, old) && annotation.SkipsWait(n.Desired) {
			g.warn(`%s is deleted whether or not %s is ready, because of %s: "false"`, old.Key, n.Key, api.AnnotationWait)
		}
	}
}

// ExplainReplacement says why the old pods of a replaced workload must stop before its new pods
// can start, or returns "".
func ExplainReplacement(in Input, workload object.Key) string {
	g := buildGraph(in)
	_, why := g.findBlocked(g.byKey[workload])
	return why
}

// findBlocked returns a workload whose new pods cannot start beside the pods of old, and why.
func (g *graph) findBlocked(old *node) (blocked *node, why string) {
	claims := g.listSurroundings(api.PersistentVolumeClaim, old.Key.Namespace)
	for _, n := range g.workloads {
		if !n.IsWritten || !IsLongRunning(n.Desired) {
			continue
		}
		if g.forbidsOverlap(old, n) {
			return n, "the strategy is Recreate"
		}

		// Two workloads that have this in common already can run together.
		why := explainConflict(old.Live, n.Desired, claims)
		if why != "" && (n == old || why != explainConflict(old.Live, n.Live, claims) || !n.hasReadyPods()) {
			return n, why
		}
	}

	for _, o := range g.listSurroundings(api.ResourceQuota, old.Key.Namespace) {
		if n := g.findOverQuota(decode[corev1.ResourceQuota](api.ResourceQuota, o), old); n != nil {
			return n, fmt.Sprintf("ResourceQuota %s is too small for both", o.Name())
		}
	}
	return nil, ""
}

// forbidsOverlap applies the strategy Recreate. The strategy of a new workload counts only if it
// takes over a Service, since it may be unrelated.
func (g *graph) forbidsOverlap(old, next *node) bool {
	if old == next {
		return isRecreated(next.Desired)
	}
	if !old.isDeleted() || !maySucceed(next, old) || lower.IsOfInstance(old.Live) || lower.IsOfInstance(next.Desired) {
		return false
	}

	isTakenOver := func(s *service) bool {
		return slices.ContainsFunc(old.running, s.live.selects) && s.final.selects(next.next)
	}
	return isRecreated(old.Live) || isRecreated(next.Desired) && slices.ContainsFunc(g.serviceList, isTakenOver)
}
