package job

import (
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/internal/indexset"
	"github.com/writ-dev/writ/internal/podstate"
)

// reportDelay is how long after a pod's grace period its node may take to report its end.
const reportDelay = 30 * time.Second

// input is all that a plan depends on.
type input struct {
	job  *batchv1.Job
	pods []pod
	now  time.Time
}

// decision is the next step of a Job.
type decision struct {
	status batchv1.JobStatus
	// completed and failed are the indexes of an Indexed Job that are over.
	completed, failed indexset.Set
	// counted are ended pods that the status now includes, and backlog says that more remain.
	counted []pod
	backlog bool
	create  []attempt
	delete  []pod
	// remove says that the Job has outlived its ttlSecondsAfterFinished.
	remove bool
	// An event of the step, if any.
	event, eventType, message string
	// again is when to look again though nothing has changed; 0 is never.
	again time.Duration
}

// census sorts a Job's pods. A terminating pod may count as ended, too.
type census struct {
	active, terminating []pod
	// ended are the pods that have succeeded or failed, and are not counted yet.
	ended []pod
}

// plan decides from in alone.
func plan(in input) *decision {
	p := &decision{status: *in.job.Status.DeepCopy()}
	pods := p.takeCensus(in)
	p.readIndexes(in.job)
	defer p.writeCounts(in.job, pods)
	held := p.countEnded(in, pods)
	if over := finished(in.job); over != nil {
		p.count(in.job, held)
		p.deletePods(pods.active)
		p.expire(in, over)
		return p
	}
	suspended := in.job.Spec.Suspend != nil && *in.job.Spec.Suspend
	if p.findOutcome() == nil {
		p.applyFailJob(in, pods.ended)
	}
	if p.findOutcome() == nil && !suspended {
		p.resume(in)
		if !p.backlog {
			p.evaluate(in, pods.active, held)
		}
	}
	switch outcome := p.findOutcome(); {
	case outcome != nil:
		p.count(in.job, held)
		p.finish(in, pods, *outcome)
	case suspended:
		p.suspend(in, pods.active)
	case !p.backlog:
		p.scale(in, pods)
	}
	return p
}

func (p *decision) takeCensus(in input) census {
	var c census
	for _, q := range in.pods {
		ended := podstate.Ended(q.Pod)
		switch {
		case ended:
		case q.DeletionTimestamp == nil:
			c.active = append(c.active, q)
		case p.isStopping(in, q):
			c.terminating = append(c.terminating, q)
			ended = !replacesOnlyFailed(in.job)
		default:
			ended = true
		}
		if ended && q.tracked() {
			c.ended = append(c.ended, q)
		}
	}
	return c
}

// isStopping reports whether a node may yet report the end of a deleted pod.
func (p *decision) isStopping(in input, q pod) bool {
	if grace := q.DeletionGracePeriodSeconds; grace != nil && *grace > 0 {
		return true
	}
	return q.Status.Phase == corev1.PodRunning && replacesOnlyFailed(in.job) && p.awaitReport(in, q)
}

// awaitReport reports whether the node of a deleted pod still has time to report its end.
func (p *decision) awaitReport(in input, q pod) bool {
	left := q.DeletionTimestamp.Add(reportDelay).Sub(in.now)
	if left > 0 {
		p.wait(left)
	}
	return left > 0
}

// replacesOnlyFailed reports whether a terminating pod keeps its place until it has ended.
func replacesOnlyFailed(job *batchv1.Job) bool {
	if isHook(job) { // a migration must not overlap its repetition
		return true
	}

	policy := job.Spec.PodReplacementPolicy
	return policy != nil && *policy == batchv1.Failed
}

func (p *decision) deletePods(pods []pod) { p.delete = pods[:min(len(pods), maxBatch)] }

func (p *decision) wait(t time.Duration) {
	if p.again == 0 || t < p.again {
		p.again = t
	}
}
