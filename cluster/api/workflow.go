package api

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// Workflow runs Jobs in dependency order, on request or on a schedule. It is
// namespaced. Users write it, and the control plane writes its status.
type Workflow struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	// Spec defines the steps, the parameters and the schedule.
	Spec WorkflowSpec `json:"spec"`
	// Status records the runs. Only the control plane writes it.
	Status WorkflowStatus `json:"status,omitzero"`
}

// WorkflowSpec describes future runs. A change does not affect the active run.
type WorkflowSpec struct {
	// Schedule is a cron expression. If it is empty, runs start only on request.
	// If scheduled times pass during a run or an outage, one run starts afterwards.
	Schedule string `json:"schedule,omitempty"`
	// TimeZone is the time zone of the schedule, such as Europe/Berlin. The default is
	// UTC.
	TimeZone string `json:"timeZone,omitempty"`
	// Suspend stops scheduled runs from starting. The default is false.
	Suspend bool `json:"suspend,omitempty"`
	// TimeoutSeconds limits the duration of each attempt of a run, in seconds. The
	// minimum is 1. By default there is no limit.
	TimeoutSeconds *int32 `json:"timeoutSeconds,omitempty"`
	// StartTimeoutSeconds limits how long a step may wait for a pod to start, in
	// seconds. The minimum is 1, and the default is 600.
	StartTimeoutSeconds *int32 `json:"startTimeoutSeconds,omitempty"`
	// Params maps the name of each parameter to its default value. Steps receive the
	// parameters as environment variables. There may be at most 32, with values of at
	// most 1024 bytes.
	// They replace a step's own variables of the same name, and their values are never
	// expanded.
	Params map[string]string `json:"params,omitempty"`
	// Steps maps step names to steps. There must be from 1 to 100 steps. Each name is
	// a DNS label, and WORKFLOW-STEP may have at most 44 characters.
	Steps map[string]WorkflowStep `json:"steps"`
	// HistoryLimit is how many finished runs are kept, from 1 to 10. The default is 3.
	HistoryLimit *int32 `json:"historyLimit,omitempty"`
}

// WorkflowStep is one Job of each run.
type WorkflowStep struct {
	// CronJob is the name of a suspended CronJob in the same namespace. The step uses
	// its Job template, Dependencies and bindings. Required.
	// On Kubernetes, alerts, charts and recommendations find the step's pods only if the name
	// is WORKFLOW-STEP.
	CronJob string `json:"cronJob"`
	// After lists the steps that must succeed before this step starts. The steps must
	// not form a cycle. By default the step waits for no other step.
	After []string `json:"after,omitempty"`
}

// WorkflowStatus records the runs of a Workflow, in enough detail to resume an
// interrupted run.
type WorkflowStatus struct {
	// Schedule is the schedule in effect, with its time zone.
	Schedule string `json:"schedule,omitempty"`
	// ScheduledUntil is the time up to which the schedule has been processed.
	ScheduledUntil *metav1.Time `json:"scheduledUntil,omitempty"`
	// Runs lists the retained runs, newest first. Only the first can be active.
	Runs []WorkflowRun `json:"runs,omitempty"`
}

// RunPhase is the state of a run, or of one of its steps.
type RunPhase string

// The phases of runs and steps. A run is Pending until its Jobs exist, and a step
// until its predecessors have succeeded. A step that never started is Skipped.
const (
	RunPending   RunPhase = "Pending"
	RunRunning   RunPhase = "Running"
	RunSucceeded RunPhase = "Succeeded"
	RunFailed    RunPhase = "Failed"
	RunSkipped   RunPhase = "Skipped"
)

// IsActive reports whether the phase is not final.
func (p RunPhase) IsActive() bool { return p == RunPending || p == RunRunning }

// WorkflowRun is one execution of a Workflow.
type WorkflowRun struct {
	// Number is the sequence number of the run, starting at 1.
	Number int64 `json:"number"`
	// Attempt is the number of the current attempt. It starts at 1 and increases with
	// each retry.
	Attempt int64 `json:"attempt"`
	// Phase is the state of the run: Pending, Running, Succeeded or Failed.
	Phase RunPhase `json:"phase"`
	// Message explains why the run is waiting or has failed.
	Message string `json:"message,omitempty"`
	// Held is true while a restore holds the run. Its timeouts start over when it is
	// resumed.
	Held bool `json:"held,omitempty"`
	// Params holds the value of every parameter in this run.
	Params map[string]string `json:"params,omitempty"`
	// StartTime is when this attempt began, or was resumed after a restore.
	StartTime metav1.Time `json:"startTime"`
	// Deadline is when this attempt times out, if the Workflow has a timeout.
	Deadline *metav1.Time `json:"deadline,omitempty"`
	// StartTimeoutSeconds is copied from the spec when this attempt begins.
	StartTimeoutSeconds *int32 `json:"startTimeoutSeconds,omitempty"`
	// EndTime is when the run was observed to have ended.
	EndTime *metav1.Time `json:"endTime,omitempty"`
	// Steps lists the state of each step, in dependency order.
	Steps []StepStatus `json:"steps,omitempty"`
}

// StepStatus is the state of a step in one run.
type StepStatus struct {
	// Name is the name of the step in spec.steps.
	Name string `json:"name"`
	// CronJob is the name of the step's CronJob, copied from the spec.
	CronJob string `json:"cronJob"`
	// After lists the steps that must succeed first, copied from the spec. It is kept
	// only in the newest run.
	After []string `json:"after,omitempty"`
	// Attempt is the attempt of the run that the step's Job belongs to.
	Attempt int64 `json:"attempt"`
	// Job is the name of the step's Job.
	Job string `json:"job"`
	// JobUID is the UID of the step's Job. It is set once all Jobs of the attempt
	// exist.
	JobUID string `json:"jobUID,omitempty"`
	// Phase is the state of the step: Pending, Running, Succeeded, Failed or Skipped.
	Phase RunPhase `json:"phase"`
	// WaitingSince is set while the step is Running but none of its pods is.
	WaitingSince *metav1.Time `json:"waitingSince,omitempty"`
	// StartTimedOut is true if the step failed because no pod started in time.
	StartTimedOut bool `json:"startTimedOut,omitempty"`
	// Confirmed lists the completions whose pods were seen to succeed without an
	// interruption, such as "0-2,5". It is set only on Kubernetes, while the step runs.
	Confirmed string `json:"confirmed,omitempty"`
	// Restarts is how often the step's Job was replaced, because Kubernetes may have
	// counted an interrupted pod as a success.
	Restarts int32 `json:"restarts,omitempty"`
	// Message explains why the step has failed.
	Message string `json:"message,omitempty"`
}

// DeepCopyObject implements [runtime.Object].
func (w *Workflow) DeepCopyObject() runtime.Object { return copyJSON(w) }

const (
	// LabelWorkflow holds the name of a Workflow on the Jobs and pods of its runs, and
	// on the ConfigMap that represents it on Kubernetes.
	LabelWorkflow = "writ.dev/workflow"
	// AnnotationRun on a Workflow requests a run or a retry.
	AnnotationRun = "writ.dev/run"
	// WorkflowConfigMapPrefix, followed by a Workflow's name, names the ConfigMap
	// that represents the Workflow on Kubernetes. Its key "spec" holds the spec as
	// JSON.
	WorkflowConfigMapPrefix = "writ-workflow-"
)
