package workflow

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strconv"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/internal/indexset"
	"github.com/writ-dev/writ/internal/podstate"
)

// Kubernetes counts an evicted pod that exits with 0 as a success, and then removes it.
// So a completion counts there only if a driver has seen its pod intact. A finalizer
// would keep better evidence, but would block drains while no driver is attached.

const (
	// maxRestarts ends the repetition where something deletes every finished pod at once.
	maxRestarts = 3
	// maxFailureRules is Kubernetes' limit for a podFailurePolicy.
	maxFailureRules = 20
	// hashLength is that of the hash at the end of a Job's name.
	hashLength = 5
)

// ignoreDisruptions keeps disruptions from using up retries, unless the Job has its own
// rule for them or cannot have one.
func ignoreDisruptions(spec *batchv1.JobSpec) {
	if spec.Template.Spec.RestartPolicy != corev1.RestartPolicyNever || *spec.PodReplacementPolicy != batchv1.Failed {
		return
	}
	if spec.PodFailurePolicy == nil {
		spec.PodFailurePolicy = &batchv1.PodFailurePolicy{}
	}

	policy := spec.PodFailurePolicy
	disrupted := batchv1.PodFailurePolicyOnPodConditionsPattern{Type: corev1.DisruptionTarget, Status: corev1.ConditionTrue}
	matchesDisruption := func(r batchv1.PodFailurePolicyRule) bool { return slices.Contains(r.OnPodConditions, disrupted) }
	if len(policy.Rules) >= maxFailureRules || slices.ContainsFunc(policy.Rules, matchesDisruption) {
		return
	}

	policy.Rules = slices.Insert(policy.Rules, 0, batchv1.PodFailurePolicyRule{
		Action:          batchv1.PodFailurePolicyActionIgnore,
		OnPodConditions: []batchv1.PodFailurePolicyOnPodConditionsPattern{disrupted},
	})
}

// confirmCompletions records the step's completed pods, and returns how many are known.
// Pods without an index are numbered from 0, so none is counted twice.
func confirmCompletions(s *api.StepStatus, pods []*corev1.Pod) int {
	confirmed, _ := indexset.Parse(s.Confirmed) // a malformed rest confirms nothing
	var unindexed uint64
	for _, pod := range pods {
		if !IsOfStep(pod, *s) || !podstate.HasCompleted(pod) {
			continue
		}

		index, err := strconv.ParseUint(pod.Annotations[batchv1.JobCompletionIndexAnnotation], 10, 31)
		if err != nil {
			index = unindexed
			unindexed++
		}
		confirmed.Add(int(index))
	}

	s.Confirmed = confirmed.String()
	return confirmed.Len()
}

// restartStep asks for a replacement of the step's Job, and switches to it once it exists.
func (p *decision) restartStep(in input, s *api.StepStatus) {
	switch next := in.jobs[nameReplacement(*s)]; {
	case s.Restarts >= maxRestarts:
		endStep(s, api.RunFailed, fmt.Sprintf("in %d tries, a pod was interrupted or removed before its success was seen; find what evicts or deletes them", s.Restarts+1))
	case in.restartRefusals[s.Name] != "":
		endStep(s, api.RunFailed, "a pod was interrupted, and the repetition "+in.restartRefusals[s.Name])
	case next == nil:
		p.restart = append(p.restart, *s)
	default:
		s.Job = next.Name
		s.JobUID = string(next.UID)
		s.Restarts++
		s.Confirmed = ""
		s.WaitingSince = nil
	}
}

// nameReplacement changes only the hash, because the length of the name is limited.
func nameReplacement(s api.StepStatus) string {
	hash := fmt.Sprintf("%x", sha256.Sum256([]byte(s.JobUID)))
	return s.Job[:max(0, len(s.Job)-hashLength)] + hash[:hashLength]
}

func (d *Driver) createReplacements(ctx context.Context, s *snapshot, steps []api.StepStatus) error {
	for _, step := range steps {
		job := copyJob(s.jobs[step.Job], nameReplacement(step))
		err := d.classifyCreation(ctx, s.workflow, job.Name, write(ctx, d.client.Create, api.Job, job))
		if errors.Is(err, errRefused) {
			s.restartRefusals = map[string]string{step.Name: err.Error()}
			return d.store.saveStatus(ctx, s.record, plan(s.input).status)
		}
		if err != nil {
			return fmt.Errorf("create Job %s: %w", job.Name, err)
		}
	}
	return nil
}

// copyJob returns a suspended Job with the frozen template of old.
func copyJob(old *batchv1.Job, name string) *batchv1.Job {
	job := &batchv1.Job{Spec: *old.Spec.DeepCopy(),
		Name: name, Namespace: old.Namespace, Labels: old.Labels, Annotations: old.Annotations, OwnerReferences: old.OwnerReferences}
	job.Spec.Suspend = new(true)

	job.Spec.Selector = nil
	for label := range api.JobLabels(old.Name, string(old.UID)) {
		delete(job.Spec.Template.Labels, label)
	}
	return job
}
