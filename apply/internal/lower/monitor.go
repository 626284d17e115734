package lower

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"github.com/prometheus/common/model"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/alerting"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// annotationPrometheus on a PodMonitor or PrometheusRule is the address in kubernetes.prometheus.
const annotationPrometheus = "writ.dev/prometheus"

var (
	podMonitorKind = api.Kind{Group: "monitoring.coreos.com", Version: "v1", Kind: "PodMonitor"}
	ruleKind       = api.Kind{Group: "monitoring.coreos.com", Version: "v1", Kind: "PrometheusRule"}
)

// These are the parts of the Prometheus Operator's kinds that Writ sets.
type (
	operatorObject[T podMonitorSpec | ruleSpec] struct {
		Metadata metav1.ObjectMeta `json:"metadata"`
		Spec     T                 `json:"spec"`
	}
	podMonitorSpec struct {
		Selector    metav1.LabelSelector `json:"selector"`
		SampleLimit int                  `json:"sampleLimit"`
		Endpoints   []scrapeEndpoint     `json:"podMetricsEndpoints"`
	}
	scrapeEndpoint struct {
		Port        string       `json:"port,omitempty"`
		Path        string       `json:"path"`
		Interval    string       `json:"interval"`
		Relabelings []relabeling `json:"relabelings"`
	}
	relabeling struct {
		Action       string   `json:"action"`
		SourceLabels []string `json:"sourceLabels,omitempty"`
		Regex        string   `json:"regex,omitempty"`
		TargetLabel  string   `json:"targetLabel,omitempty"`
		Replacement  string   `json:"replacement,omitempty"`
	}
	ruleSpec struct {
		Groups []ruleGroup `json:"groups"`
	}
	ruleGroup struct {
		Name     string      `json:"name"`
		Interval string      `json:"interval"`
		Rules    []alertRule `json:"rules"`
	}
	alertRule struct {
		Alert       string            `json:"alert"`
		Expr        string            `json:"expr"`
		For         string            `json:"for,omitempty"`
		Labels      map[string]string `json:"labels"`
		Annotations map[string]string `json:"annotations,omitempty"`
	}
)

// monitorBuilder compiles Monitors.
type monitorBuilder struct {
	*policyWriter
	workloads *workloadIndex
}

// compileMonitors generates the Prometheus Operator's objects. The first written
// documents are the user's, and the others those of instances.
func (b *monitorBuilder) compileMonitors(written int) {
	for i, d := range b.documents {
		if !api.MonitorKind.Is(d.Object) {
			continue
		}
		if b.Settings.Prometheus == nil {
			if i < written {
				b.warn("metrics and alerts are left out; for the Prometheus Operator, add 'kubernetes: {prometheus: {}}' to %s", render.ProjectFile)
			}
			continue
		}
		m, err := api.Decode[api.Monitor](d.Object)
		if err != nil {
			b.reject(d.Object.Key(), "", "%v", err)
			continue
		}
		b.addRules(d.Object.Key(), m)
		if m.Spec.Metrics != nil {
			b.addPodMonitor(d.Object.Key(), m)
		}
	}
}

func (b *monitorBuilder) buildMonitorMeta(m *api.Monitor) metav1.ObjectMeta {
	identity := labels.Merge(b.selectRelease(), selectWorkload(m.Spec.Workload.Kind, m.Spec.Workload.Name))
	return metav1.ObjectMeta{
		Namespace: m.Namespace, Name: shorten("writ-" + m.Name), Labels: labels.Merge(b.Settings.Prometheus.Labels, identity),
		Annotations: map[string]string{annotationPrometheus: b.Settings.Prometheus.GetAddress()},
	}
}

func (b *monitorBuilder) addRules(k object.Key, m *api.Monitor) {
	group := ruleGroup{Name: m.Name, Interval: alerting.Interval.String()}
	for _, name := range slices.Sorted(maps.Keys(m.Spec.Alerts)) {
		if m.Spec.Alerts[name].Disabled {
			continue
		}
		r, err := alerting.Compile(alerting.Subject{Namespace: m.Namespace, Workload: m.Spec.Workload, Kubernetes: true}, name, m.Spec.Alerts[name])
		if _, ok := errors.AsType[alerting.UnavailableError](err); ok {
			b.warn("alert %s of %s is left out: %v", name, k, err)
			continue
		} else if err != nil {
			b.report(k, api.Problem{Code: api.CodeInvalid, Path: api.FieldPath(".spec.alerts", name), Message: err.Error()})
			continue
		}
		rule := alertRule{Alert: name, Expr: r.Expr, Labels: r.Labels}
		if r.For > 0 {
			rule.For = model.Duration(r.For).String()
		}
		if r.Summary != "" {
			rule.Annotations = map[string]string{"summary": r.Summary}
		}
		group.Rules = append(group.Rules, rule)
	}
	if len(group.Rules) > 0 {
		generate(b.compiler, k, ruleKind, &operatorObject[ruleSpec]{b.buildMonitorMeta(m), ruleSpec{[]ruleGroup{group}}})
	}
}

func (b *monitorBuilder) addPodMonitor(k object.Key, m *api.Monitor) {
	var template *corev1.PodTemplateSpec
	if i, ok := b.index[m.WorkloadKey()]; ok {
		template, _ = api.PodTemplate(b.documents[i].Object)
	}
	if template == nil || len(template.Labels) == 0 || len(template.Spec.Containers) == 0 {
		b.warn("the metrics of %s are left out: on Kubernetes, its workload must be in its release, and its pods need labels", k)
		return
	}
	w := m.Spec.Workload
	pods := b.workloads.byKey[m.WorkloadKey()].selector
	endpoint := buildScrapeEndpoint(&template.Spec, m.Spec.Metrics)
	endpoint.Relabelings = append(endpoint.Relabelings,
		relabeling{Action: "replace", TargetLabel: alerting.LabelJob, Replacement: w.Name},
		relabeling{Action: "replace", TargetLabel: alerting.LabelWorkload, Replacement: w.Name},
		relabeling{Action: "replace", TargetLabel: alerting.LabelWorkloadKind, Replacement: w.Kind})
	generate(b.compiler, k, podMonitorKind, &operatorObject[podMonitorSpec]{b.buildMonitorMeta(m), podMonitorSpec{pods, alerting.MaxScrapeSamples, []scrapeEndpoint{endpoint}}})
	if b.Settings.IsEnforced() {
		namespace := b.Settings.Prometheus.GetScraperNamespace()
		scraped := corev1.ServicePort{TargetPort: m.Spec.Metrics.Port}
		if number, ok := access.FindTargetPort(scraped, &template.Spec); ok {
			scraped.TargetPort = intstr.FromInt32(number)
		}
		b.addPolicy(policy{cause: k, namespace: m.Namespace, name: scrapePolicy + m.Name, pods: pods, ingress: []ingressRule{{
			From: []peer{selectPods(namespace, b.Settings.Prometheus.Selector)}, Ports: listTargetPorts([]corev1.ServicePort{scraped}),
		}}})
	}
}

func buildScrapeEndpoint(pod *corev1.PodSpec, e *api.MonitorEndpoint) scrapeEndpoint {
	endpoint := scrapeEndpoint{Port: e.Port.StrVal, Path: cmp.Or(e.Path, "/metrics"), Interval: alerting.Interval.String()}
	if e.Port.Type == intstr.String {
		return endpoint
	}
	// The operator selects only ports that a container declares, so the address is set
	// here. Prometheus merges the identical targets of one container.
	container := pod.Containers[0].Name
	for _, candidate := range slices.Concat(pod.InitContainers, pod.Containers) {
		if slices.ContainsFunc(candidate.Ports, func(p corev1.ContainerPort) bool { return p.ContainerPort == e.Port.IntVal }) {
			container = candidate.Name
		}
	}
	ip := []string{"__meta_kubernetes_pod_ip"}
	endpoint.Relabelings = []relabeling{
		{Action: "keep", SourceLabels: []string{"__meta_kubernetes_pod_container_name"}, Regex: regexp.QuoteMeta(container)},
		{Action: "replace", SourceLabels: ip, Regex: "([^:]+)", TargetLabel: "__address__", Replacement: fmt.Sprint("${1}:", e.Port.IntVal)},
		{Action: "replace", SourceLabels: ip, Regex: "(.*:.*)", TargetLabel: "__address__", Replacement: fmt.Sprint("[${1}]:", e.Port.IntVal)},
	}
	return endpoint
}

// IsForPrometheus reports whether an object is a PodMonitor or a PrometheusRule.
func IsForPrometheus(o object.Object) bool { return podMonitorKind.Is(o) || ruleKind.Is(o) }

// IsGeneratedForPrometheus reports whether an object was compiled from a Monitor.
func IsGeneratedForPrometheus(o object.Object) bool {
	return IsForPrometheus(o) && o.Meta().Annotations[annotationPrometheus] != ""
}

// ListRules returns the valid alert rules of a Monitor or a PrometheusRule, with their
// names, expressions and labels. o may be zero.
func ListRules(o object.Object) (rules []alerting.Rule) {
	if m := decodeMonitor(o); m != nil {
		subject := alerting.Subject{Namespace: m.Namespace, Workload: m.Spec.Workload}
		for _, name := range slices.Sorted(maps.Keys(m.Spec.Alerts)) {
			if m.Spec.Alerts[name].Disabled {
				continue
			}
			if r, err := alerting.Compile(subject, name, m.Spec.Alerts[name]); err == nil {
				rules = append(rules, r)
			}
		}
	}

	for _, group := range decodeOperatorSpec[ruleSpec](ruleKind, o).Groups {
		for _, r := range group.Rules {
			if r.Alert != "" {
				rules = append(rules, alerting.Rule{Name: r.Alert, Expr: r.Expr, Labels: r.Labels})
			}
		}
	}
	return rules
}

// IdentifyScrape returns a text that changes with the way in which a Monitor or a generated
// PodMonitor has a workload's pods scraped, or "" if it does not. o may be zero.
func IdentifyScrape(o object.Object, workload object.Key) string {
	if m := decodeMonitor(o); m != nil && m.WorkloadKey() == workload && m.Spec.Metrics != nil {
		return fmt.Sprint(*m.Spec.Metrics)
	}

	spec := decodeOperatorSpec[podMonitorSpec](podMonitorKind, o)
	for _, endpoint := range spec.Endpoints {
		set := map[string]string{}
		for _, r := range endpoint.Relabelings {
			set[r.TargetLabel] = r.Replacement
		}
		scraped := api.WorkloadReference{Kind: set[alerting.LabelWorkloadKind], Name: set[alerting.LabelWorkload]}
		if scraped.Key(o.Namespace()) == workload {
			return fmt.Sprint(spec.Selector.MatchLabels, endpoint)
		}
	}
	return ""
}

// decodeMonitor returns nil for any other object.
func decodeMonitor(o object.Object) *api.Monitor {
	if o.IsZero() || !api.MonitorKind.Is(o) {
		return nil
	}
	m, _ := api.Decode[api.Monitor](o) // admission rejects an invalid one
	return m
}

// decodeOperatorSpec returns an empty spec for an object of another kind.
func decodeOperatorSpec[T podMonitorSpec | ruleSpec](k api.Kind, o object.Object) T {
	var decoded operatorObject[T]
	if !o.IsZero() && k.Is(o) {
		_ = json.Unmarshal(o.JSON(), &decoded) // it skips fields with types that Writ does not generate
	}
	return decoded.Spec
}
