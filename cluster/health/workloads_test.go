package health

import (
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/apply/diagnose"
	"github.com/writ-dev/writ/cluster/api"
)

// newMeta describes an object whose controller, if it has one, is named web.
func newMeta(ownerKind, name string, age time.Duration) metav1.ObjectMeta {
	m := metav1.ObjectMeta{Namespace: "a", Name: name, CreationTimestamp: metav1.NewTime(now.Add(-age))}
	if ownerKind != "" {
		m.OwnerReferences = []metav1.OwnerReference{{Kind: ownerKind, Name: "web", Controller: new(true)}}
	}
	if ownerKind == "ReplicaSet" {
		m.OwnerReferences[0].Name, m.Labels = "web-5d", map[string]string{appsv1.DefaultDeploymentUniqueLabelKey: "5d"}
	}
	return m
}

func newPod(ownerKind, name string, age time.Duration, containers ...corev1.ContainerStatus) *corev1.Pod {
	return &corev1.Pod{ObjectMeta: newMeta(ownerKind, name, age), Status: corev1.PodStatus{Phase: corev1.PodPending, ContainerStatuses: containers}}
}

func newWaiting(reason, message string) []corev1.ContainerStatus {
	return []corev1.ContainerStatus{{State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: reason, Message: message}}}}
}

func TestWorkloadRules(t *testing.T) {
	web := newMeta("", "web", day)
	deployment := func(ready int32, status corev1.ConditionStatus, reason string) []*appsv1.Deployment {
		return []*appsv1.Deployment{{ObjectMeta: web, Status: appsv1.DeploymentStatus{ReadyReplicas: ready, Conditions: []appsv1.DeploymentCondition{
			{Type: appsv1.DeploymentProgressing, Status: status, Reason: reason, LastUpdateTime: metav1.NewTime(now)},
		}}}}
	}
	held := func(overdue time.Duration) []*appsv1.Deployment {
		d := deployment(1, "True", "ReplicaSetUpdated")
		d[0].Annotations = map[string]string{api.AnnotationCanaryState: `{"stable": "web-1", "due": "` + now.Add(-overdue).Format(time.RFC3339) + `"}`}
		d[0].Spec.MinReadySeconds = 365 * 24 * 3600
		return d
	}
	job := func(ownerKind string, age time.Duration, outcome batchv1.JobConditionType) *batchv1.Job {
		return &batchv1.Job{ObjectMeta: newMeta(ownerKind, "web", age), Status: batchv1.JobStatus{Conditions: []batchv1.JobCondition{{Type: outcome, Status: corev1.ConditionTrue}}}}
	}
	restarted := func(ago time.Duration) []*corev1.Pod {
		p := newPod("", "p", day, corev1.ContainerStatus{RestartCount: 5, LastTerminationState: corev1.ContainerState{
			Terminated: &corev1.ContainerStateTerminated{ExitCode: 1, FinishedAt: metav1.NewTime(now.Add(-ago))},
		}})
		p.Status.Phase = corev1.PodRunning
		return []*corev1.Pod{p}
	}
	restartedOnce := func(ran time.Duration) []*corev1.Pod {
		pods := restarted(time.Second)
		c := &pods[0].Status.ContainerStatuses[0]
		c.RestartCount, c.LastTerminationState.Terminated.StartedAt = 1, metav1.NewTime(now.Add(-ran))
		return pods
	}
	ended := func(reason string, ran, ago time.Duration) []*corev1.Pod {
		pods := restarted(ago)
		last := pods[0].Status.ContainerStatuses[0].LastTerminationState.Terminated
		last.Reason = reason
		last.StartedAt = metav1.NewTime(now.Add(-ago - ran))
		return pods
	}
	ingress := []*networkingv1.Ingress{{ObjectMeta: web, Spec: networkingv1.IngressSpec{
		DefaultBackend: &networkingv1.IngressBackend{Service: &networkingv1.IngressServiceBackend{Name: "web"}},
	}}}
	unready := func(since time.Duration) []*api.Dependency {
		c := metav1.Condition{Type: "Ready", Status: metav1.ConditionFalse, LastTransitionTime: metav1.NewTime(now.Add(-since))}
		return []*api.Dependency{{ObjectMeta: web, Status: api.DependencyStatus{Conditions: []metav1.Condition{c}}}}
	}
	workflow := func(schedule string, phases ...api.RunPhase) []*api.Workflow {
		w := &api.Workflow{ObjectMeta: web, Spec: api.WorkflowSpec{Schedule: schedule}}
		w.Status.ScheduledUntil = new(metav1.NewTime(now))
		for _, phase := range phases {
			w.Status.Runs = append(w.Status.Runs, api.WorkflowRun{Phase: phase})
		}
		return []*api.Workflow{w}
	}
	unstarted := workflow("", api.RunFailed)
	unstarted[0].Status.Runs[0].Steps = []api.StepStatus{{Phase: api.RunFailed, StartTimedOut: true}}
	refused := []*corev1.Event{{ObjectMeta: web, LastTimestamp: metav1.NewTime(now.Add(-time.Hour))}}
	nightly := []*batchv1.CronJob{{ObjectMeta: web}}
	crashing := newWaiting("CrashLoopBackOff", "")
	sets, failedRun := []*appsv1.StatefulSet{{ObjectMeta: web}}, job("CronJob", time.Hour, batchv1.JobFailed)
	for name, test := range map[string]struct {
		facts WorkloadFacts
		want  string
	}{
		"ready":       {WorkloadFacts{Deployments: deployment(1, "True", "NewReplicaSetAvailable")}, ""},
		"unavailable": {WorkloadFacts{Deployments: deployment(0, "True", "NewReplicaSetAvailable")}, "WorkloadUnavailable Deployment a/web"},
		"rollout":     {WorkloadFacts{Deployments: deployment(0, "True", "ReplicaSetUpdated")}, ""},
		"stuck":       {WorkloadFacts{Deployments: deployment(1, "False", "ProgressDeadlineExceeded")}, "RolloutStuck Deployment a/web"},
		"canary":      {WorkloadFacts{Deployments: held(time.Second)}, ""},
		"held canary": {WorkloadFacts{Deployments: held(2 * time.Minute)}, "CanaryHeld Deployment a/web"},
		"crashing rollout": {WorkloadFacts{Deployments: deployment(0, "True", "ReplicaSetUpdated"), Pods: []*corev1.Pod{
			newPod("ReplicaSet", "p", 0, crashing...), newPod("ReplicaSet", "q", 0, crashing...),
		}}, "CrashLoop Deployment a/web"},
		"starting":                   {WorkloadFacts{StatefulSets: sets, Pods: []*corev1.Pod{newPod("StatefulSet", "p", time.Minute)}}, ""},
		"pending":                    {WorkloadFacts{StatefulSets: sets, Pods: []*corev1.Pod{newPod("StatefulSet", "p", time.Hour)}}, "PodPending StatefulSet a/web"},
		"DaemonSet":                  {WorkloadFacts{DaemonSets: []*appsv1.DaemonSet{{ObjectMeta: web, Status: appsv1.DaemonSetStatus{DesiredNumberScheduled: 2, NumberReady: 1}}}}, "WorkloadUnavailable DaemonSet a/web"},
		"pull":                       {WorkloadFacts{Pods: []*corev1.Pod{newPod("", "p", 0, newWaiting("ImagePullBackOff", "")...)}}, "ImagePull Pod a/p"},
		"configuration":              {WorkloadFacts{Pods: []*corev1.Pod{newPod("", "p", 0, newWaiting("CreateContainerConfigError", "")...)}}, "ContainerError Pod a/p"},
		"between crashes":            {WorkloadFacts{Pods: ended("Error", 2*time.Minute, time.Minute)}, "CrashLoop Pod a/p"},
		"first short run":            {WorkloadFacts{Pods: restartedOnce(12 * time.Second)}, "CrashLoop Pod a/p"},
		"clean reboots":              {WorkloadFacts{Pods: ended("NodeShutdown", time.Second, time.Second)}, ""},
		"power cuts":                 {WorkloadFacts{Pods: ended("ContainerStatusUnknown", time.Second, time.Second)}, ""},
		"one crash after reboots":    {WorkloadFacts{Pods: ended("Error", day, time.Second)}, ""},
		"failed start after reboots": {WorkloadFacts{Pods: ended("Error", time.Second, 2*time.Minute)}, ""},
		"first crash":                {WorkloadFacts{Pods: restartedOnce(day)}, ""},
		"Ingress":                    {WorkloadFacts{Ingresses: ingress, Services: []*corev1.Service{{ObjectMeta: web}}}, ""},
		"lost Service":               {WorkloadFacts{Ingresses: ingress}, "IngressServiceMissing Ingress a/web"},
		"new Dependency":             {WorkloadFacts{Dependencies: unready(time.Second)}, ""},
		"lost instance":              {WorkloadFacts{Dependencies: unready(time.Hour)}, "DependencyNotReady Dependency a/web"},
		"failed workflow":            {WorkloadFacts{Workflows: workflow("@daily", api.RunRunning, api.RunFailed)}, "WorkflowFailed Workflow a/web"},
		"later success":              {WorkloadFacts{Workflows: workflow("@daily", api.RunSucceeded, api.RunFailed)}, ""},
		"manual run never started":   {WorkloadFacts{Workflows: unstarted}, "WorkflowFailed Workflow a/web"},
		"manual workflow":            {WorkloadFacts{Workflows: workflow("", api.RunFailed)}, ""},
		"recovered":                  {WorkloadFacts{Pods: restarted(time.Hour)}, ""},
		"Job without quota":          {WorkloadFacts{Jobs: []*batchv1.Job{{ObjectMeta: web}}, Refusals: refused}, "JobBlocked Job a/web"},
		"Job that got quota":         {WorkloadFacts{Jobs: []*batchv1.Job{{ObjectMeta: web}}, Pods: []*corev1.Pod{newPod("Job", "p", 0)}, Refusals: refused}, ""},
		"CronJob without quota":      {WorkloadFacts{CronJobs: nightly, Refusals: refused}, "JobBlocked CronJob a/web"},
		"CronJob that got quota":     {WorkloadFacts{CronJobs: nightly, Jobs: []*batchv1.Job{job("CronJob", 0, batchv1.JobComplete)}, Refusals: refused}, ""},
		"failed Job":                 {WorkloadFacts{Jobs: []*batchv1.Job{job("", 0, batchv1.JobFailed)}}, "JobFailed Job a/web"},
		"failed last run":            {WorkloadFacts{Jobs: []*batchv1.Job{failedRun, job("CronJob", day, batchv1.JobComplete), job("CronJob", 0, "")}}, "JobFailed CronJob a/web"},
		"superseded run":             {WorkloadFacts{Jobs: []*batchv1.Job{job("CronJob", 0, batchv1.JobComplete), failedRun}}, ""},
		"superseded by a deleted run": {WorkloadFacts{Jobs: []*batchv1.Job{failedRun}, CronJobs: []*batchv1.CronJob{
			{ObjectMeta: web, Status: batchv1.CronJobStatus{LastSuccessfulTime: new(metav1.NewTime(now))}},
		}}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			f := newHealthyFacts()
			f.InspectCanary = diagnose.DescribeCanary
			f.Workloads = &test.facts
			expectFindings(t, f, test.want)
		})
	}
}
