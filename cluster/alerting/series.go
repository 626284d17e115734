package alerting

import (
	"slices"
	"strings"
)

// The labels that Writ sets.
const (
	LabelMetric       = "__name__"
	LabelAlert        = "alertname"
	LabelSeverity     = "severity"
	LabelNamespace    = "namespace"
	LabelWorkload     = "workload"
	LabelWorkloadKind = "workload_kind"
	LabelPod          = "pod"
	LabelContainer    = "container"
	LabelJob          = "job"
	LabelInstance     = "instance"
	LabelJobName      = "job_name"
	LabelNode         = "node"
	LabelClaim        = "persistentvolumeclaim"
)

// The metrics that need no declaration. Those without the prefix writ_ have the names
// of cAdvisor, the kubelet, kube-state-metrics and the node exporter.
const (
	MetricCPU              = "container_cpu_usage_seconds_total"
	MetricMemory           = "container_memory_working_set_bytes"
	MetricRestarts         = "kube_pod_container_status_restarts_total"
	MetricReady            = "kube_pod_container_status_ready"
	MetricWaiting          = "kube_pod_container_status_waiting_reason"
	MetricTerminated       = "kube_pod_container_status_last_terminated_reason"
	MetricTerminatedAt     = "kube_pod_container_status_last_terminated_timestamp"
	MetricRequests         = "kube_pod_container_resource_requests"
	MetricLimits           = "kube_pod_container_resource_limits"
	MetricDeploymentWanted = "kube_deployment_spec_replicas"
	MetricDeploymentReady  = "kube_deployment_status_replicas_available"
	MetricStatefulWanted   = "kube_statefulset_replicas"
	MetricStatefulReady    = "kube_statefulset_status_replicas_ready"
	MetricDaemonWanted     = "kube_daemonset_status_desired_number_scheduled"
	MetricDaemonReady      = "kube_daemonset_status_number_available"
	MetricJobFailures      = "kube_job_status_failed"
	MetricVolumeFree       = "kubelet_volume_stats_available_bytes"
	MetricVolumeSize       = "kubelet_volume_stats_capacity_bytes"
	MetricDiskFree         = "node_filesystem_avail_bytes"
	MetricDiskSize         = "node_filesystem_size_bytes"
	MetricNodeUp           = "writ_node_up"
	MetricIngressRequests  = "writ_ingress_requests_total"
	MetricIngressSeconds   = "writ_ingress_request_seconds_total"
	MetricDependencyBytes  = "writ_dependency_bytes_total"
	MetricDependencyReady  = "writ_dependency_ready"
	MetricSyncFailing      = "writ_source_failing"
	MetricCheckProblems    = "writ_check_problems"
	MetricCheckFailing     = "writ_check_failing"
)

// MetricUp is 1 if a pod's declared metrics were read, and else 0.
const MetricUp = "up"

// builtins lists the metrics that have the same labels, besides those of their workload.
var builtins = []struct{ labels, metrics []string }{
	{[]string{LabelPod, LabelContainer, LabelNode}, []string{MetricCPU, MetricMemory}},
	{[]string{LabelPod, LabelContainer}, []string{MetricRestarts, MetricReady, MetricTerminatedAt}},
	{[]string{LabelPod, LabelContainer, "reason"}, []string{MetricWaiting, MetricTerminated}},
	{[]string{LabelPod, LabelContainer, "resource"}, []string{MetricRequests, MetricLimits}},
	{[]string{"deployment"}, []string{MetricDeploymentWanted, MetricDeploymentReady}},
	{[]string{"statefulset"}, []string{MetricStatefulWanted, MetricStatefulReady}},
	{[]string{"daemonset"}, []string{MetricDaemonWanted, MetricDaemonReady}},
	{[]string{LabelJobName}, []string{MetricJobFailures}},
	{[]string{LabelClaim}, []string{MetricVolumeFree, MetricVolumeSize}},
	{[]string{LabelNode}, []string{MetricDiskFree, MetricDiskSize, MetricNodeUp}},
	{[]string{"ingress", "service", LabelNode, "code"}, []string{MetricIngressRequests, MetricIngressSeconds}},
	{[]string{"dependency", LabelNode}, []string{MetricDependencyBytes, MetricDependencyReady}},
	{[]string{"source"}, []string{MetricSyncFailing}},
	{[]string{LabelCheck}, []string{MetricCheckProblems}},
	{[]string{LabelCheck, LabelSubject, LabelNode}, []string{MetricCheckFailing}},
}

// ListLabels returns the labels of a built-in metric besides those of its workload, or else nil.
func ListLabels(metric string) []string {
	for _, group := range builtins {
		if slices.Contains(group.metrics, metric) {
			return slices.Clone(group.labels)
		}
	}
	return nil
}

// IsBuiltin reports whether Writ records a metric without a declaration.
func IsBuiltin(metric string) bool { return ListLabels(metric) != nil }

// ListBuiltins returns the metrics for which IsBuiltin holds.
func ListBuiltins() (metrics []string) {
	for _, group := range builtins {
		metrics = append(metrics, group.metrics...)
	}
	return metrics
}

// IsOfPlatform reports whether a metric is built in, or named like those of Kubernetes' exporters.
func IsOfPlatform(metric string) bool {
	prefix, _, _ := strings.Cut(metric, "_")
	return IsBuiltin(metric) || prefix == "container" || prefix == "kube" || prefix == "kubelet" || isNamedByPod(metric)
}

// isNamedByPod reports whether the series of a metric of kube-state-metrics, the kubelet
// or kube-prometheus' recording rules have a pod label, and count nothing twice.
func isNamedByPod(metric string) bool {
	prefixes := []string{
		"kube_pod_", "prober_probe_", "kubelet_container_log_", "node_namespace_pod_container:", "cluster:namespace:pod_",
		"pod_cpu_usage_seconds_total", "pod_memory_working_set_bytes", "pod_swap_usage_bytes",
	}
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(metric, prefix) })
}

// IsOfWorkload reports whether the series of a built-in metric belong to workloads.
func IsOfWorkload(metric string) bool {
	return !slices.Contains([]string{MetricDiskFree, MetricDiskSize, MetricNodeUp, MetricSyncFailing, MetricCheckProblems}, metric)
}
