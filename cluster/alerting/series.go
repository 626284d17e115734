package alerting

import "slices"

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
)

// MetricUp is 1 if a pod's declared metrics were read, and else 0.
const MetricUp = "up"

// source is where Kubernetes gets a built-in metric from.
type source int

const (
	fromCgroups source = iota
	fromPod
	fromWorkload
	fromClaim
	fromWrit
)

var builtins = [...][]string{
	fromCgroups:  {MetricCPU, MetricMemory},
	fromPod:      {MetricRestarts, MetricReady, MetricWaiting, MetricTerminated, MetricTerminatedAt, MetricRequests, MetricLimits},
	fromWorkload: {MetricDeploymentWanted, MetricDeploymentReady, MetricStatefulWanted, MetricStatefulReady, MetricDaemonWanted, MetricDaemonReady},
	fromClaim:    {MetricVolumeFree, MetricVolumeSize},
	fromWrit:     {MetricDiskFree, MetricDiskSize, MetricNodeUp, MetricIngressRequests, MetricIngressSeconds, MetricDependencyBytes, MetricDependencyReady, MetricSyncFailing},
}

func findSource(metric string) (source, bool) {
	i := slices.IndexFunc(builtins[:], func(names []string) bool { return slices.Contains(names, metric) })
	return source(i), i >= 0
}

// IsBuiltin reports whether Writ records a metric without a declaration.
func IsBuiltin(metric string) bool {
	_, ok := findSource(metric)
	return ok
}

// ListBuiltins returns the metrics for which IsBuiltin holds.
func ListBuiltins() []string { return slices.Concat(builtins[:]...) }

// IsOfWorkload reports whether the series of a built-in metric belong to workloads.
func IsOfWorkload(metric string) bool {
	return !slices.Contains([]string{MetricDiskFree, MetricDiskSize, MetricNodeUp, MetricSyncFailing}, metric)
}
