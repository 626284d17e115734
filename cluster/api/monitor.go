package api

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/writ-dev/writ/cluster/object"
)

// Monitor declares the metrics, status message and alerts of one workload. It is
// namespaced and written by users.
// Several may name one workload, but only one may declare its metrics, its status or an
// alert of a given name.
type Monitor struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	// Spec names the workload, its endpoints and its alerts.
	Spec MonitorSpec `json:"spec"`
}

// MonitorSpec defines what is read from a workload's pods, and when to alert.
type MonitorSpec struct {
	// Workload is the monitored workload, in the same namespace. Required.
	Workload WorkloadReference `json:"workload"`
	// Metrics is the endpoint at which each pod serves Prometheus metrics. Its default
	// path is /metrics. Optional.
	Metrics *MonitorEndpoint `json:"metrics,omitempty"`
	// Status is the endpoint at which each pod serves a human-readable status message,
	// of which the first line is shown. Its default path is /statusz. Optional.
	Status *MonitorEndpoint `json:"status,omitempty"`
	// Alerts maps alert names to at most 50 rules. A name has up to 63 letters, digits
	// and underscores. A rule with the name of a default alert replaces that alert.
	Alerts map[string]AlertRule `json:"alerts,omitempty"`
}

// MonitorEndpoint is an HTTP endpoint of a pod.
type MonitorEndpoint struct {
	// Port is the name or number of a container port. Required.
	Port intstr.IntOrString `json:"port"`
	// Path is the URL path. It must begin with a slash and have no query. The default
	// is /metrics for metrics, and /statusz for the status message.
	Path string `json:"path,omitempty"`
}

// AlertRule is the condition of an alert.
type AlertRule struct {
	// Expr is a PromQL expression. Each series in its result is an alert. Its
	// selectors match the workload's own series, unless they name another workload in
	// the namespace. It is required unless disabled is true.
	// It may have 2,048 bytes, and its result 100 series. le="1" and quantile="1" match by
	// value, but a regular expression sees the recorded "1.0".
	Expr string `json:"expr,omitempty"`
	// For is how long the expression must hold before the alert fires, such as "5m".
	// The default is "0s".
	For string `json:"for,omitempty"`
	// Severity is "critical", "warning" (the default) or "info".
	Severity string `json:"severity,omitempty"`
	// Summary is a one-line description of the alert. It may contain {{ $value }} and
	// {{ $labels.NAME }}.
	// The value may be piped to humanize, humanize1024, humanizeDuration,
	// humanizePercentage or printf. The limit is 512 bytes.
	Summary string `json:"summary,omitempty"`
	// Disabled turns the alert off, including a default alert of the same name. The
	// default is false.
	// Of the health checks, ImagePull, ContainerError, PodPending, RolloutStuck,
	// CanaryHeld, JobBlocked, JobFailed, ScheduleOverdue, DependencyNotReady and
	// IngressErrors can be disabled or replaced; 'writ status' still lists their problems.
	Disabled bool `json:"disabled,omitempty"`
}

// WorkloadKey returns the key of the Monitor's workload.
func (m *Monitor) WorkloadKey() object.Key { return m.Spec.Workload.Key(m.Namespace) }

// Key returns the key of the workload in the given namespace, or the zero Key if
// w.Kind is not one of [Workloads].
func (w WorkloadReference) Key(namespace string) object.Key {
	for _, k := range Workloads {
		if k.Kind == w.Kind {
			return k.Key(namespace, w.Name)
		}
	}
	return object.Key{}
}

// DeepCopyObject implements [runtime.Object].
func (m *Monitor) DeepCopyObject() runtime.Object { return copyJSON(m) }

// Paths of the monitoring API. Responses are limited to the namespaces in which the
// caller may list pods.
const (
	// PathPrometheus is the base URL of Prometheus' query API.
	PathPrometheus = "/writ/v1/prometheus"
	// PathAlerts lists the active Alerts. It takes the parameter "namespace".
	PathAlerts = "/writ/v1/alerts"
)

// The states of an Alert.
const (
	AlertPending  = "pending"
	AlertFiring   = "firing"
	AlertResolved = "resolved"
)

// Alert is one series for which an alert rule holds.
type Alert struct {
	// Name is the name of the alert rule.
	Name string `json:"name"`
	// Namespace is the namespace of the alert. It is empty for an alert about the
	// cluster.
	Namespace string `json:"namespace,omitempty"`
	// Workload is the workload that the alert is about, if any, as "Kind/name".
	Workload string `json:"workload,omitempty"`
	// State is "pending", "firing" or "resolved".
	State string `json:"state"`
	// Severity is "critical", "warning" or "info".
	Severity string `json:"severity"`
	// Summary is the rule's summary with its placeholders expanded.
	Summary string `json:"summary,omitempty"`
	// Remedy says what to do about the alert of a health check.
	Remedy string `json:"remedy,omitempty"`
	// Labels identify the alert. They include alertname and severity.
	Labels map[string]string `json:"labels"`
	// Value is the expression's last value, as Prometheus formats it.
	Value string `json:"value"`
	// ActiveAt is when the expression began to hold.
	ActiveAt time.Time `json:"activeAt"`
	// FiredAt is when the alert began to fire, or zero if it has not fired.
	FiredAt time.Time `json:"firedAt,omitzero"`
	// ResolvedAt is when the alert was resolved, or zero if it is still active.
	ResolvedAt time.Time `json:"resolvedAt,omitzero"`
	// Origin is the source position of the rule or, for a default alert, of the
	// workload.
	Origin string `json:"origin,omitempty"`
	// FailingDependencies describes the workload's dependencies that are not ready.
	FailingDependencies []string `json:"failingDependencies,omitempty"`
}
