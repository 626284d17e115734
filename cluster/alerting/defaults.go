package alerting

import "time"

// ListDefaults returns the rules that hold for all workloads. Their expressions are not
// limited to a namespace, and keep the labels of their subject.
func ListDefaults() []Rule {
	const workload = "namespace, workload, workload_kind"
	newRule := func(name, severity string, hold time.Duration, expr, summary string) Rule {
		return Rule{Name: name, Expr: expr, For: hold, Summary: summary, Labels: map[string]string{LabelSeverity: severity}}
	}
	noneReady := func(wanted, ready string) string {
		return "max by (" + workload + ") (" + wanted + " > 0 and on (" + workload + ") " + ready + " == 0)"
	}
	// As with eviction, an absolute bound keeps a large disk usable.
	nearlyFull := func(by, free, size string) string {
		return "min by (" + by + ") (" + free + " < 0.1 * " + size + " and " + free + " < 4 * 2^30)"
	}
	// The pod may be gone by now.
	const oomTime = "(" + MetricTerminatedAt + " and on (namespace, pod, container) " + MetricTerminated + `{reason="OOMKilled"})`
	return []Rule{
		newRule("CrashLoop", Critical, 0,
			"max by ("+workload+", container) ("+MetricRestarts+" >= 3 and on (namespace, pod, container) max_over_time("+MetricWaiting+`{reason="CrashLoopBackOff"}[2m]))`,
			"container {{ $labels.container }} keeps crashing, and has restarted {{ $value }} times"),
		newRule("OOMKilled", Warning, 0,
			"count by ("+workload+", container) (time() - max_over_time("+oomTime+"[10m:15s]) < 600 or time() - "+oomTime+" < 600)",
			"container {{ $labels.container }} ran out of memory in the last 10 minutes"),
		newRule("WorkloadUnavailable", Critical, 2*time.Minute,
			noneReady(MetricDeploymentWanted, MetricDeploymentReady)+" or "+noneReady(MetricStatefulWanted, MetricStatefulReady)+" or "+noneReady(MetricDaemonWanted, MetricDaemonReady),
			"0 of {{ $value }} pods are ready"),
		newRule("VolumeFull", Critical, 0, nearlyFull(workload+", "+LabelClaim, MetricVolumeFree, MetricVolumeSize),
			"the disk of claim {{ $labels.persistentvolumeclaim }} is over 90% full"),
		newRule(AlertScrapeFailed, Warning, 2*time.Minute, "count by ("+workload+") ("+MetricUp+" == 0)",
			"the metrics of {{ $value }} pods cannot be read; their Events say why"),
		newRule("SyncFailed", Warning, 0, MetricSyncFailing+" == 1", "Source {{ $labels.source }} fails to sync"),
		newRule("DiskFull", Critical, 0, nearlyFull(LabelNode, MetricDiskFree, MetricDiskSize), "the disk of node {{ $labels.node }} is over 90% full"),
		newRule("NodeUnreachable", Critical, 2*time.Minute, MetricNodeUp+" == 0", "node {{ $labels.node }} reports no metrics"),
	}
}
