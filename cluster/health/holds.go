package health

import (
	"fmt"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/podstate"
)

// Hold is work that waits for a decision after a restore; see [api.AnnotationHeld].
type Hold struct {
	// Kind is Workflow, Source, Deployment, Job or Pod.
	Kind      string `json:"kind"`
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
	// Work names what is held, such as "run 3".
	Work string `json:"work"`
	// Resume and Abandon say how to end the hold.
	Resume  string `json:"resume"`
	Abandon string `json:"abandon"`
}

// String names the held work and its object.
func (h Hold) String() string {
	return fmt.Sprintf("%s of %s %s/%s", h.Work, h.Kind, h.Namespace, h.Name)
}

// ListHolds returns what is held. The Jobs of a run and the pods of a Job are left out,
// because they follow their owner.
func ListHolds(w *WorkloadFacts) (holds []Hold) {
	workflows := map[workloadKey]bool{}
	for _, flow := range w.Workflows {
		workflows[workloadKey{namespace: flow.Namespace, name: flow.Name}] = true
		if run, isHeld := api.FindHeldRun(flow); isHeld {
			holds = append(holds, describeRunHold(flow, run))
		}
	}

	for _, s := range w.Sources {
		if api.IsRolloutHeld(s) {
			holds = append(holds, describeRolloutHold(s))
		}
	}

	for _, d := range w.Deployments {
		if api.IsCanaryHeld(&d.ObjectMeta) {
			holds = append(holds, describeCanaryHold(&d.ObjectMeta))
		}
	}

	for _, j := range w.Jobs {
		isStep := workflows[workloadKey{namespace: j.Namespace, name: j.Labels[api.LabelWorkflow]}]
		if api.IsHeld(j.Annotations) && !isStep && !HasOutcome(j) && j.DeletionTimestamp == nil {
			holds = append(holds, describeTaskHold("Job", "job", &j.ObjectMeta))
		}
	}

	for _, p := range w.Pods {
		if api.IsHeld(p.Annotations) && !isOfJob(p) && !podstate.Ended(p) && p.DeletionTimestamp == nil {
			holds = append(holds, describeTaskHold("Pod", "pod", &p.ObjectMeta))
		}
	}
	return holds
}

// HasOutcome reports whether a Job has succeeded or failed.
func HasOutcome(j *batchv1.Job) bool {
	return hasJobCondition(j, batchv1.JobComplete) || hasJobCondition(j, batchv1.JobFailed)
}

func isOfJob(p *corev1.Pod) bool {
	owner := metav1.GetControllerOfNoCopy(p)
	return owner != nil && owner.Kind == api.Job.Kind && owner.APIVersion == api.Job.APIVersion()
}

func describeRunHold(w *api.Workflow, run int64) Hold {
	command := fmt.Sprintf("writ run %s -n %s", w.Name, w.Namespace)
	return Hold{
		Kind: "Workflow", Namespace: w.Namespace, Name: w.Name, Work: fmt.Sprintf("run %d", run),
		Resume:  "run '" + command + " --resume'",
		Abandon: "run '" + command + " --abandon'",
	}
}

func describeRolloutHold(s *api.Source) Hold {
	resume := fmt.Sprintf("run 'writ sync resume %s -n %s'", s.Name, s.Namespace)
	return Hold{
		Kind: "Source", Namespace: s.Namespace, Name: s.Name, Work: "the rollout",
		Resume:  resume,
		Abandon: "revert its commit, and then " + resume,
	}
}

func describeCanaryHold(m *metav1.ObjectMeta) Hold {
	return Hold{
		Kind: "Deployment", Namespace: m.Namespace, Name: m.Name, Work: "the canary",
		Resume:  "run 'writ apply' for its project again, or resume its Source",
		Abandon: "run " + formatRelease("deployment", m) + ", and its new pods are removed within a minute",
	}
}

func describeTaskHold(kind, resource string, m *metav1.ObjectMeta) Hold {
	work := "the run"
	if m.Annotations[api.AnnotationHookRun] != "" {
		work = "the hook"
	}
	return Hold{
		Kind: kind, Namespace: m.Namespace, Name: m.Name, Work: work,
		Resume:  "run " + formatRelease(resource, m),
		Abandon: fmt.Sprintf("run 'kubectl delete %s %s -n %s'", resource, m.Name, m.Namespace),
	}
}

// formatRelease returns the quoted command that removes a hold.
func formatRelease(resource string, m *metav1.ObjectMeta) string {
	return fmt.Sprintf("'kubectl annotate %s %s -n %s %s-'", resource, m.Name, m.Namespace, api.AnnotationHeld)
}

func checkHolds(r *Report, f Facts) {
	for _, c := range f.Claims {
		if reason := c.Annotations[api.AnnotationHeld]; reason != "" && reason != api.HoldNotCompared {
			r.report("HeldAfterRestore", nameObject(api.PersistentVolumeClaim.Kind, c.Namespace, c.Name),
				"no pod starts with it, because "+reason,
				"resolve that; or, to use the claim without any newer data, run "+formatRelease("pvc", &c.ObjectMeta))
		}
	}

	if f.Workloads == nil {
		return
	}

	for _, h := range ListHolds(f.Workloads) {
		r.report("HeldAfterRestore", nameObject(h.Kind, h.Namespace, h.Name),
			h.Work+" is held, because it was unfinished in the restored backup and may have finished since",
			"to resume it, "+h.Resume+"; to abandon it, "+h.Abandon)
	}
}
