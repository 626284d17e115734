package health

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
)

// ReadRefusals sets w.Refusals, unless no Job or CronJob could be blocked. An empty
// namespace means all.
func (w *WorkloadFacts) ReadRefusals(ctx context.Context, c api.Client, namespace string) error {
	if !slices.ContainsFunc(w.Jobs, needsPod) && !slices.ContainsFunc(w.CronJobs, isScheduled) {
		return nil
	}

	var err error
	w.Refusals, err = controller.ListFailedCreates(ctx, c, namespace)
	return err
}

// needsPod reports whether a Job has no active pod, and is neither suspended nor ending.
func needsPod(j *batchv1.Job) bool {
	hasCondition := slices.ContainsFunc(j.Status.Conditions, func(c batchv1.JobCondition) bool { return c.Status == corev1.ConditionTrue })
	return j.Status.Active == 0 && !hasCondition && j.DeletionTimestamp == nil
}

func isScheduled(c *batchv1.CronJob) bool { return c.Spec.Suspend == nil || !*c.Spec.Suspend }

// addRefusals records the Jobs and CronJobs whose latest attempt to create something was
// refused. Unlike a Deployment, they have no condition for that. owners is from addJobs.
func (s workloadSet) addRefusals(f *WorkloadFacts, owners map[workloadKey]workloadKey) {
	if len(f.Refusals) == 0 {
		return
	}

	waiting := map[types.UID]workloadKey{}
	lastCreated := map[types.UID]time.Time{}
	noteCreation := func(m *metav1.ObjectMeta) {
		owner := metav1.GetControllerOfNoCopy(m)
		if owner != nil && m.CreationTimestamp.After(lastCreated[owner.UID]) {
			lastCreated[owner.UID] = m.CreationTimestamp.Time
		}
	}

	for _, c := range f.CronJobs {
		if isScheduled(c) {
			waiting[c.UID] = workloadKey{c.Namespace, "CronJob", c.Name}
		}
		if t := c.Status.LastSuccessfulTime; t != nil { // its Job may be deleted already
			lastCreated[c.UID] = t.Time
		}
	}
	for _, j := range f.Jobs {
		noteCreation(&j.ObjectMeta)
		if needsPod(j) {
			key := workloadKey{j.Namespace, "Job", j.Name}
			waiting[j.UID] = cmp.Or(owners[key], key)
		}
	}
	for _, p := range f.Pods {
		noteCreation(&p.ObjectMeta)
	}

	for _, e := range f.Refusals {
		about := e.InvolvedObject
		key, isWaiting := waiting[about.UID]
		if isWaiting && e.Namespace == key.namespace && e.LastTimestamp.After(lastCreated[about.UID]) {
			s.get(key).failure = fault{"JobBlocked", "it cannot start: " + e.Message, SuggestDescribe(about.Kind, key.namespace, about.Name)}
		}
	}
}

func suggestRetry(j *batchv1.Job) string {
	owner := metav1.GetControllerOfNoCopy(j)
	if owner != nil && j.Annotations[batchv1.CronJobScheduledTimestampAnnotation] != "" { // Deleting this Job would not end the problem.
		return suggestCronRetry(j.Namespace, owner.Name, "job/"+j.Name)
	}

	retry := "run it again"
	if workflow := j.Labels[api.LabelWorkflow]; workflow != "" {
		retry = fmt.Sprintf("run 'writ run %s -n %s --retry'", workflow, j.Namespace)
	}
	return fmt.Sprintf("read 'writ logs job/%s -n %s', then %s or 'kubectl delete job %[1]s -n %[2]s'", j.Name, j.Namespace, retry)
}
