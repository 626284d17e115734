package monitoring

import (
	"context"
	"slices"
	"strconv"
	"sync"

	"github.com/prometheus/prometheus/model/labels"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	k8slabels "k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/alerting"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/internal/series"
	"github.com/writ-dev/writ/internal/podstate"
)

// readNodes returns the reports of the nodes that answer, and records which do.
func (r *round) readNodes(ctx context.Context) map[string]api.MetricsReport {
	ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()
	reports, cluster := map[string]api.MetricsReport{}, r.tenants[""]
	var mu sync.Mutex
	var all sync.WaitGroup
	for node := range r.state.List("", api.Node.Kind, "") {
		all.Go(func() {
			report, err := r.o.Nodes.ReadMetrics(ctx, node.Name())
			mu.Lock()
			defer mu.Unlock()
			cluster.add(alerting.MetricNodeUp, countTrue(err == nil), []string{alerting.LabelNode, node.Name()})
			r.silentNodes[node.Name()] = err != nil
			if err == nil {
				reports[node.Name()] = report
			}
			if report.Error != "" {
				cluster.addProblem(alertNodeNotMeasured, map[string]string{alerting.LabelNode: node.Name()}, "node "+node.Name()+" reports only some metrics: "+report.Error)
			}
		})
	}
	all.Wait()
	return reports
}

// add appends a built-in sample. Its labels are pairs of names and values.
func (t *tenant) add(metric string, value float64, subject []string, more ...string) {
	l := labels.FromStrings(slices.Concat([]string{alerting.LabelMetric, metric, alerting.LabelNamespace, t.name}, subject, more)...)
	t.builtin = append(t.builtin, series.Sample{Labels: l, Value: value}) // the store drops empty labels
}

func labelWorkload(w api.WorkloadReference, more ...string) []string {
	return append([]string{alerting.LabelWorkload, w.Name, alerting.LabelWorkloadKind, w.Kind}, more...)
}

func countTrue(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

func (r *round) collectBuiltins(reports map[string]api.MetricsReport) {
	// A node is believed only about its own pods.
	used := map[[3]string]api.ContainerUsage{}
	requests := map[string][]nodeRequests{}
	for node, report := range reports {
		for _, c := range report.Containers {
			used[[3]string{node, c.PodUID, c.Name}] = c
		}
		for _, count := range report.Requests {
			requests[count.IngressUID] = append(requests[count.IngressUID], nodeRequests{node, count})
		}
		r.tenants[""].addDisk(alerting.MetricDiskFree, alerting.MetricDiskSize, report.Disk, []string{alerting.LabelNode, node})
	}
	for _, t := range r.tenants {
		if t.name == "" {
			continue
		}
		for _, p := range t.pods {
			t.addContainers(p, used)
			t.addClaims(p, reports[p.Spec.NodeName].VolumeDisk)
		}
		r.addReplicas(t)
		r.addDependencies(t, reports)
		r.addRequests(t, requests)
		for _, s := range listTyped[api.Source](r.state, api.SourceKind, t.name) {
			t.add(alerting.MetricSyncFailing, countTrue(s.DescribeFailure() != ""), []string{labelSource, s.Name})
		}
	}
}

func (t *tenant) addDisk(free, size string, disk api.DiskSpace, subject []string) {
	if disk.TotalBytes > 0 {
		t.add(free, float64(disk.FreeBytes)*countTrue(!disk.LowOnInodes), subject)
		t.add(size, float64(disk.TotalBytes), subject)
	}
}

func (t *tenant) addContainers(p workloadPod, used map[[3]string]api.ContainerUsage) {
	specs := slices.Concat(p.Spec.InitContainers, p.Spec.Containers)
	for _, s := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
		subject := labelWorkload(p.workload, alerting.LabelPod, p.Name, alerting.LabelContainer, s.Name)
		i := slices.IndexFunc(specs, func(c corev1.Container) bool { return c.Name == s.Name })
		if ended := findLastExit(s); ended != nil {
			t.add(alerting.MetricTerminated, 1, subject, "reason", ended.Reason)
			t.add(alerting.MetricTerminatedAt, float64(ended.FinishedAt.Unix()), subject)
			// A Job's pod may be killed before its first sample, and sizing needs the limit that it hit.
			if ended.Reason == "OOMKilled" && podstate.Ended(p.Pod) && i >= 0 {
				t.addResources(alerting.MetricLimits, specs[i].Resources.Limits, subject)
			}
		}
		if podstate.Ended(p.Pod) {
			continue
		}
		t.add(alerting.MetricRestarts, float64(s.RestartCount), subject)
		t.add(alerting.MetricReady, countTrue(s.Ready), subject)
		if s.State.Waiting != nil {
			t.add(alerting.MetricWaiting, 1, subject, "reason", s.State.Waiting.Reason)
		}
		if u, ok := used[[3]string{p.Spec.NodeName, string(p.UID), s.Name}]; ok {
			t.add(alerting.MetricCPU, u.CPUSeconds, subject, alerting.LabelNode, p.Spec.NodeName)
			t.add(alerting.MetricMemory, float64(u.MemoryBytes), subject, alerting.LabelNode, p.Spec.NodeName)
		}
		if i >= 0 {
			t.addResources(alerting.MetricRequests, specs[i].Resources.Requests, subject)
			t.addResources(alerting.MetricLimits, specs[i].Resources.Limits, subject)
		}
	}
}

// findLastExit ignores a successful end, so that finished Jobs leave no series.
func findLastExit(s corev1.ContainerStatus) *corev1.ContainerStateTerminated {
	if ended := s.State.Terminated; ended != nil && ended.ExitCode != 0 {
		return ended
	}
	return s.LastTerminationState.Terminated
}

func (t *tenant) addResources(metric string, list corev1.ResourceList, subject []string) {
	for _, name := range []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory} {
		if q, ok := list[name]; ok {
			t.add(metric, q.AsApproximateFloat64(), subject, "resource", string(name))
		}
	}
}

// addClaims reports the file system of each claim, as a kubelet does for a local volume.
func (t *tenant) addClaims(p workloadPod, disk api.DiskSpace) {
	for _, v := range p.Spec.Volumes {
		if claim := v.PersistentVolumeClaim; claim != nil && !podstate.Ended(p.Pod) {
			t.addDisk(alerting.MetricVolumeFree, alerting.MetricVolumeSize, disk, labelWorkload(p.workload, alerting.LabelClaim, claim.ClaimName))
		}
	}
}

func (r *round) addReplicas(t *tenant) {
	add := func(k api.Kind, name, wantedMetric, readyMetric string, wanted *int32, ready int32) {
		subject := labelWorkload(api.WorkloadReference{Kind: k.Kind, Name: name}, k.Singular, name)
		if wanted != nil {
			t.add(wantedMetric, float64(*wanted), subject)
			t.add(readyMetric, float64(ready), subject)
		}
	}
	for _, d := range listTyped[appsv1.Deployment](r.state, api.Deployment, t.name) {
		add(api.Deployment, d.Name, alerting.MetricDeploymentWanted, alerting.MetricDeploymentReady, d.Spec.Replicas, d.Status.AvailableReplicas)
	}
	for _, s := range listTyped[appsv1.StatefulSet](r.state, api.StatefulSet, t.name) {
		add(api.StatefulSet, s.Name, alerting.MetricStatefulWanted, alerting.MetricStatefulReady, s.Spec.Replicas, s.Status.ReadyReplicas)
	}
	for o := range r.state.List(api.Job.Group, api.Job.Kind, t.name) {
		job, err := api.Decode[batchv1.Job](o)
		if w, ok := access.WorkloadOf(r.state, o); ok && err == nil {
			t.add(alerting.MetricJobFailures, float64(job.Status.Failed), labelWorkload(api.WorkloadReference{Kind: w.Kind, Name: w.Name}, alerting.LabelJobName, job.Name))
		}
	}
	for _, d := range listTyped[appsv1.DaemonSet](r.state, api.DaemonSet, t.name) {
		add(api.DaemonSet, d.Name, alerting.MetricDaemonWanted, alerting.MetricDaemonReady, &d.Status.DesiredNumberScheduled, d.Status.NumberAvailable)
	}
}

func (r *round) addDependencies(t *tenant, reports map[string]api.MetricsReport) {
	type placement struct {
		workload api.WorkloadReference
		node     string
	}
	placed := map[placement]bool{}
	for _, p := range t.pods {
		placed[placement{p.workload, p.Spec.NodeName}] = true
	}
	for _, d := range listTyped[api.Dependency](r.state, api.DependencyKind, t.name) {
		subject := labelWorkload(d.Spec.Consumer, "dependency", d.Name)
		t.add(alerting.MetricDependencyReady, countTrue(d.Status.Phase == access.Ready), subject)
		for node, report := range reports {
			if traffic, ok := report.Dependencies[string(d.UID)]; ok || report.Dependencies != nil && placed[placement{d.Spec.Consumer, node}] {
				t.add(alerting.MetricDependencyBytes, float64(traffic.Bytes), subject, alerting.LabelNode, node)
			}
		}
	}
}

type nodeRequests struct {
	node string
	api.RequestCount
}

func (r *round) addRequests(t *tenant, byIngress map[string][]nodeRequests) {
	backends := map[string]api.WorkloadReference{}
	for _, in := range listTyped[networkingv1.Ingress](r.state, api.Ingress, t.name) {
		for _, count := range byIngress[string(in.UID)] {
			if _, ok := backends[count.Service]; !ok {
				backends[count.Service] = r.findBackend(t.name, count.Service)
			}
			subject := labelWorkload(backends[count.Service], "ingress", in.Name, "service", count.Service, alerting.LabelNode, count.node)
			t.add(alerting.MetricIngressSeconds, count.Seconds, subject)
			for i, n := range count.Responses {
				t.add(alerting.MetricIngressRequests, float64(n), subject, "code", strconv.Itoa(i+1)+"xx")
			}
		}
	}
}

// findBackend returns the first workload that a Service selects, even if it has no pods.
func (r *round) findBackend(namespace, name string) api.WorkloadReference {
	o, ok := r.state.Get(api.Service.Key(namespace, name))
	if !ok {
		return api.WorkloadReference{}
	}
	if service, err := api.Decode[corev1.Service](o); err == nil && len(service.Spec.Selector) > 0 {
		selector := k8slabels.SelectorFromSet(service.Spec.Selector)
		for _, k := range api.Workloads {
			for w := range r.state.List(k.Group, k.Kind, namespace) {
				if template, _ := api.PodTemplate(w); template != nil && selector.Matches(k8slabels.Set(template.Labels)) {
					return api.WorkloadReference{Kind: k.Kind, Name: w.Name()}
				}
			}
		}
	}
	return api.WorkloadReference{}
}
