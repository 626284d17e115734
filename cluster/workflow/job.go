package workflow

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/envvar"
)

// buildJob returns a suspended Job that acts for the CronJob c.
func buildJob(c *batchv1.CronJob, workflow, name string, params map[string]string) *batchv1.Job {
	t := c.Spec.JobTemplate.DeepCopy()
	job := &batchv1.Job{Spec: t.Spec,
		Name: name, Namespace: c.Namespace, Labels: t.Labels, Annotations: t.Annotations,
		OwnerReferences: []metav1.OwnerReference{{APIVersion: api.CronJob.APIVersion(), Kind: api.CronJob.Kind, Name: c.Name, UID: c.UID, Controller: new(true)}}}
	metav1.SetMetaDataAnnotation(&job.ObjectMeta, "cronjob.kubernetes.io/instantiate", "manual")
	metav1.SetMetaDataLabel(&job.ObjectMeta, api.LabelWorkflow, workflow)
	metav1.SetMetaDataLabel(&job.Spec.Template.ObjectMeta, api.LabelWorkflow, workflow)
	// The Job must last until a driver has seen its result.
	job.Spec.Suspend, job.Spec.TTLSecondsAfterFinished = new(true), nil
	if job.Spec.PodReplacementPolicy == nil { // the default overlaps a pod with its replacement
		job.Spec.PodReplacementPolicy = new(batchv1.Failed)
	}
	ignoreDisruptions(&job.Spec)

	var env []corev1.EnvVar
	for _, name := range slices.Sorted(maps.Keys(params)) {
		// Unescaped, $(VAR) in a value would read other variables, Secrets among them.
		env = append(env, corev1.EnvVar{Name: name, Value: envvar.Escape(params[name])})
	}
	isParam := func(v corev1.EnvVar) bool { _, ok := params[v.Name]; return ok }
	for _, containers := range [][]corev1.Container{job.Spec.Template.Spec.InitContainers, job.Spec.Template.Spec.Containers} {
		for i, c := range containers { // parameters come first, so that other variables can use them
			containers[i].Env = slices.Concat(env, slices.DeleteFunc(c.Env, isParam))
		}
	}
	return job
}

// checkConsent fails unless the author of c has agreed to run it in a Workflow with params.
func checkConsent(c *batchv1.CronJob, workflow string, params map[string]string) error {
	key := api.AnnotationStepPrefix + workflow
	allowed, ok := c.Annotations[key]
	if !ok {
		return fmt.Errorf("CronJob %s lacks the annotation %s; apply it in one release with the workflow", c.Name, key)
	}
	for _, name := range slices.Sorted(maps.Keys(params)) {
		if !slices.Contains(strings.Split(allowed, ","), name) {
			return fmt.Errorf("the annotation %s of CronJob %s does not list the parameter %q", key, c.Name, name)
		}
	}
	return nil
}

// findOutcome returns the condition Complete or Failed, or nil.
func findOutcome(job *batchv1.Job) *batchv1.JobCondition {
	for i, c := range job.Status.Conditions {
		if (c.Type == batchv1.JobComplete || c.Type == batchv1.JobFailed) && c.Status == corev1.ConditionTrue {
			return &job.Status.Conditions[i]
		}
	}
	return nil
}

func isSuspended(job *batchv1.Job) bool { return job.Spec.Suspend != nil && *job.Spec.Suspend }
