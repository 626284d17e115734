package api

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// Workflow runs Jobs in dependency order, on request or on a schedule.
type Workflow struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`
	// Spec has the steps, the parameters and the schedule.
	Spec WorkflowSpec `json:"spec"`
	// Status records the runs. Only the control plane writes it.
	Status WorkflowStatus `json:"status,omitzero"`
}

// WorkflowSpec describes future runs. A change does not affect the active one.
type WorkflowSpec struct {
	// Schedule is a cron expression. Without one, runs start only on request.
	Schedule string `json:"schedule,omitempty"`
	// TimeZone is that of the schedule, by default UTC.
	TimeZone string `json:"timeZone,omitempty"`
	// Suspend stops scheduled runs from starting.
	Suspend bool `json:"suspend,omitempty"`
	// TimeoutSeconds limits each attempt of a run.
	TimeoutSeconds *int32 `json:"timeoutSeconds,omitempty"`
	// Params has each parameter's default. Steps get them as environment variables.
	Params map[string]string `json:"params,omitempty"`
	// Steps are by name.
	Steps map[string]WorkflowStep `json:"steps"`
	// HistoryLimit is how many finished runs are kept, from 1 to 10. The default is 3.
	HistoryLimit *int32 `json:"historyLimit,omitempty"`
}

// WorkflowStep is one Job of each run.
type WorkflowStep struct {
	// CronJob names a suspended CronJob of the namespace. The step has its Job
	// template, Dependencies and bindings.
	CronJob string `json:"cronJob"`
	// After names the steps that must succeed first.
	After []string `json:"after,omitempty"`
}

// WorkflowStatus is the state from which any driver can continue.
type WorkflowStatus struct {
	// Schedule is the schedule in effect, with its time zone.
	Schedule string `json:"schedule,omitempty"`
	// ScheduledUntil is the time up to which that schedule has been served.
	ScheduledUntil *metav1.Time `json:"scheduledUntil,omitempty"`
	// Runs are the retained runs, newest first. Only the first can be active.
	Runs []WorkflowRun `json:"runs,omitempty"`
}

// RunPhase is the state of a run, or of one of its steps.
type RunPhase string

// A run is Pending until its Jobs exist, and a step until its predecessors have
// succeeded. A step that never started is Skipped.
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
	// Number counts the Workflow's runs from 1.
	Number int64 `json:"number"`
	// Attempt is 1, and grows with each retry.
	Attempt int64 `json:"attempt"`
	// Phase is Pending, Running, Succeeded or Failed.
	Phase RunPhase `json:"phase"`
	// Message says why the run waits or has failed.
	Message string `json:"message,omitempty"`
	// Params has the value of every parameter.
	Params map[string]string `json:"params,omitempty"`
	// StartTime is when this attempt began.
	StartTime metav1.Time `json:"startTime"`
	// Deadline is when this attempt times out.
	Deadline *metav1.Time `json:"deadline,omitempty"`
	// EndTime is when the run was seen to have ended.
	EndTime *metav1.Time `json:"endTime,omitempty"`
	// Steps are in dependency order.
	Steps []StepStatus `json:"steps,omitempty"`
}

// StepStatus is the state of a step in one run.
type StepStatus struct {
	// Name is the step's key in the spec.
	Name string `json:"name"`
	// CronJob is copied from the spec.
	CronJob string `json:"cronJob"`
	// After is copied from the spec, and kept only in the newest run.
	After []string `json:"after,omitempty"`
	// Attempt is the run's attempt that the Job belongs to.
	Attempt int64 `json:"attempt"`
	// Job is the name of the step's Job.
	Job string `json:"job"`
	// JobUID is set once all Jobs of the attempt exist.
	JobUID string `json:"jobUID,omitempty"`
	// Phase is Pending, Running, Succeeded, Failed or Skipped.
	Phase RunPhase `json:"phase"`
	// Message says why the step has failed.
	Message string `json:"message,omitempty"`
}

// DeepCopyObject copies through JSON.
func (w *Workflow) DeepCopyObject() runtime.Object { return copyJSON(w) }

const (
	// LabelWorkflow has a Workflow's name on the Jobs and pods of its runs, and on
	// the ConfigMap that stands for it on Kubernetes.
	LabelWorkflow = "writ.dev/workflow"
	// AnnotationRun on a Workflow requests a run or a retry.
	AnnotationRun = "writ.dev/run"
	// WorkflowConfigMapPrefix and a Workflow's name are the name of its ConfigMap on
	// Kubernetes, which has the spec as JSON under the key "spec".
	WorkflowConfigMapPrefix = "writ-workflow-"
)
