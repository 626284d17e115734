package apiserver

import (
	"fmt"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/writ-dev/writ/cluster/object"
)

func jobCells(v *batchv1.Job, o object.Object, now time.Time) []any {
	status := "Running"
	for _, c := range v.Status.Conditions {
		if c.Status != corev1.ConditionTrue {
			continue
		}
		switch c.Type {
		case batchv1.JobComplete, batchv1.JobFailed, batchv1.JobSuspended, batchv1.JobFailureTarget, batchv1.JobSuccessCriteriaMet:
			if status != string(batchv1.JobComplete) && status != string(batchv1.JobFailed) {
				status = string(c.Type)
			}
		}
	}
	if v.DeletionTimestamp != nil {
		status = "Terminating"
	}
	completions := fmt.Sprintf("%d/%d", v.Status.Succeeded, orOne(v.Spec.Completions))
	took := ""
	if s := v.Status.StartTime; s != nil {
		end := now
		if v.Status.CompletionTime != nil {
			end = v.Status.CompletionTime.Time
		}
		took = duration.HumanDuration(end.Sub(s.Time))
	}
	return append([]any{v.Name, status, completions, took, age(o, now)}, templateCells(&v.Spec.Template.Spec, v.Spec.Selector)...)
}

func cronJobCells(v *batchv1.CronJob, o object.Object, now time.Time) []any {
	zone, suspended, last := "<none>", "False", "<none>"
	if v.Spec.TimeZone != nil {
		zone = *v.Spec.TimeZone
	}
	if t := v.Status.LastScheduleTime; t != nil {
		last = since(t.Time, now)
	}
	if v.Spec.Suspend != nil && *v.Spec.Suspend {
		suspended = "True"
	}
	return append([]any{v.Name, v.Spec.Schedule, zone, suspended, len(v.Status.Active), last, age(o, now)},
		templateCells(&v.Spec.JobTemplate.Spec.Template.Spec, v.Spec.JobTemplate.Spec.Selector)...)
}

func daemonSetCells(v *appsv1.DaemonSet, o object.Object, now time.Time) []any {
	s := v.Status
	return append([]any{v.Name, s.DesiredNumberScheduled, s.CurrentNumberScheduled, s.NumberReady, s.UpdatedNumberScheduled, s.NumberAvailable,
		orNone(labels.FormatLabels(v.Spec.Template.Spec.NodeSelector)), age(o, now)}, templateCells(&v.Spec.Template.Spec, v.Spec.Selector)...)
}

func statefulSetCells(v *appsv1.StatefulSet, o object.Object, now time.Time) []any {
	return append([]any{v.Name, fmt.Sprintf("%d/%d", v.Status.ReadyReplicas, orOne(v.Spec.Replicas)), age(o, now)}, templateCells(&v.Spec.Template.Spec, nil)[:2]...)
}

func replicationControllerCells(v *corev1.ReplicationController, o object.Object, now time.Time) []any {
	t := v.Spec.Template
	if t == nil {
		t = &corev1.PodTemplateSpec{}
	}
	return append([]any{v.Name, orOne(v.Spec.Replicas), v.Status.Replicas, v.Status.ReadyReplicas, age(o, now)}, templateCells(&t.Spec, metav1.SetAsLabelSelector(v.Spec.Selector))...)
}

func podTemplateCells(v *corev1.PodTemplate, _ object.Object, _ time.Time) []any {
	return append([]any{v.Name}, templateCells(&v.Template.Spec, &metav1.LabelSelector{MatchLabels: v.Template.Labels})...)
}

func controllerRevisionCells(v *appsv1.ControllerRevision, o object.Object, now time.Time) []any {
	of := "<none>"
	if r := metav1.GetControllerOf(v); r != nil {
		group, _, _ := strings.Cut(r.APIVersion, "/")
		of = strings.ToLower(r.Kind) + "." + group + "/" + r.Name
	}
	return []any{v.Name, of, v.Revision, age(o, now)}
}
