package api

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/writ-dev/writ/cluster/object"
)

// Monitor declares the metrics, status message and alerts of one workload.
type Monitor struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`
	// Spec names the workload, its endpoints and its alerts.
	Spec MonitorSpec `json:"spec"`
}

// MonitorSpec says what is read from a workload's pods, and when to alert.
type MonitorSpec struct {
	// Workload is in the same namespace.
	Workload WorkloadReference `json:"workload"`
	// Metrics is where each pod serves Prometheus metrics. The default path is /metrics.
	Metrics *MonitorEndpoint `json:"metrics,omitempty"`
	// Status is where each pod serves a message for people, of which the first line
	// is shown. The default path is /statusz.
	Status *MonitorEndpoint `json:"status,omitempty"`
	// Alerts are by name. One with the name of a default alert replaces it.
	Alerts map[string]AlertRule `json:"alerts,omitempty"`
}

// MonitorEndpoint is an HTTP endpoint of a pod.
type MonitorEndpoint struct {
	// Port is the name or number of a container port.
	Port intstr.IntOrString `json:"port"`
	// Path begins with a slash, and has no query.
	Path string `json:"path,omitempty"`
}

// AlertRule is the condition of an alert.
type AlertRule struct {
	// Expr is PromQL, and each series of its result is an alert. Its selectors see the
	// workload's own series, unless they name another workload of the namespace.
	Expr string `json:"expr,omitempty"`
	// For is how long Expr must hold before the alert fires, such as "5m".
	For string `json:"for,omitempty"`
	// Severity is "critical", "warning" (default) or "info".
	Severity string `json:"severity,omitempty"`
	// Summary is one line, which may contain {{ $value }} and {{ $labels.NAME }}.
	Summary string `json:"summary,omitempty"`
	// Disabled turns the alert off, also a default one.
	Disabled bool `json:"disabled,omitempty"`
}

// WorkloadKey returns the key of the Monitor's workload.
func (m *Monitor) WorkloadKey() object.Key { return m.Spec.Workload.Key(m.Namespace) }

// Key returns the zero Key if w's kind is not one of Workloads.
func (w WorkloadReference) Key(namespace string) object.Key {
	for _, k := range Workloads {
		if k.Kind == w.Kind {
			return k.Key(namespace, w.Name)
		}
	}
	return object.Key{}
}

// DeepCopyObject copies through JSON.
func (m *Monitor) DeepCopyObject() runtime.Object { return copyJSON(m) }

// Paths of the monitoring API. Answers are limited to the namespaces in which the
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

// Alert is one series for which an AlertRule holds.
type Alert struct {
	Name string `json:"name"`
	// Namespace is empty for an alert about the cluster.
	Namespace string `json:"namespace,omitempty"`
	// Workload is "Kind/name", if the alert is about one.
	Workload string `json:"workload,omitempty"`
	State    string `json:"state"`
	Severity string `json:"severity"`
	Summary  string `json:"summary,omitempty"`
	// Labels identify the alert. They include alertname and severity.
	Labels map[string]string `json:"labels"`
	// Value is the expression's last value, as Prometheus formats it.
	Value string `json:"value"`
	// ActiveAt is when the expression began to hold.
	ActiveAt   time.Time `json:"activeAt"`
	FiredAt    time.Time `json:"firedAt,omitzero"`
	ResolvedAt time.Time `json:"resolvedAt,omitzero"`
	// Origin is the source position of the rule, or for a default alert of the workload.
	Origin string `json:"origin,omitempty"`
	// FailingDependencies describe those of the workload's dependencies that are not ready.
	FailingDependencies []string `json:"failingDependencies,omitempty"`
}
