package check

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/alerting"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// codeIneffective is an alert that cannot fire, or that disables nothing.
const codeIneffective = "IneffectiveAlert"

// monitorChecker applies the rules of Monitors that depend on other documents.
type monitorChecker struct {
	state         access.State
	forKubernetes bool
	// declared has the first Monitor that sets a path for a workload.
	declared map[monitorField]string
	found    []Finding
}

type monitorField struct {
	namespace string
	workload  api.WorkloadReference
	path      string
}

func checkMonitors(documents []checked, forKubernetes bool) []Finding {
	var monitors []checked
	for _, g := range documents {
		if api.MonitorKind.Is(g.object) {
			monitors = append(monitors, g)
		}
	}
	if len(monitors) == 0 {
		return nil
	}
	c := &monitorChecker{state: stateOf(documents), forKubernetes: forKubernetes, declared: map[monitorField]string{}}
	for _, step := range []func(checked, *api.Monitor){c.checkDuplicates, c.checkWorkload, c.checkAlerts} {
		for _, g := range monitors {
			if m, err := api.Decode[api.Monitor](g.object); err == nil {
				step(g, m)
			}
		}
	}
	return c.found
}

// add ignores a document that is invalid by itself, since its errors come first.
func (c *monitorChecker) add(s Severity, g checked, code, path, hint, format string, args ...any) {
	if g.good {
		c.found = append(c.found, finding(s, g.object.Key(), g.origin, api.Problem{Code: code, Path: path, Hint: hint, Message: fmt.Sprintf(format, args...)}))
	}
}

func (c *monitorChecker) checkDuplicates(g checked, m *api.Monitor) {
	declare := func(path string) {
		field := monitorField{m.Namespace, m.Spec.Workload, path}
		if other, ok := c.declared[field]; ok {
			c.add(Error, g, api.CodeDuplicate, path, "keep one of them", "Monitor %s also declares this for %s %s", other, m.Spec.Workload.Kind, m.Spec.Workload.Name)
		} else {
			c.declared[field] = m.Name
		}
	}
	if m.Spec.Metrics != nil {
		declare(".spec.metrics")
	}
	if m.Spec.Status != nil {
		declare(".spec.status")
	}
	for _, name := range slices.Sorted(maps.Keys(m.Spec.Alerts)) {
		declare(api.FieldPath(".spec.alerts", name))
	}
}

func (c *monitorChecker) checkWorkload(g checked, m *api.Monitor) {
	k := m.WorkloadKey()
	o, ok := c.state.Get(k)
	if !ok {
		if !c.isProvisioned(k) { // it may be in the cluster already
			var names []string
			for o := range c.state.List(k.Group, k.Kind, k.Namespace) {
				names = append(names, o.Name())
			}
			hint := "name a workload of the Monitor's namespace"
			if near := api.Nearest(k.Name, names); near != "" {
				hint = api.DidYouMean(near)
			}
			c.add(Warning, g, api.CodeNotFound, ".spec.workload.name", hint, "%s %s/%s does not exist in these documents", k.Kind, k.Namespace, k.Name)
		}
		return
	}
	template, _ := api.PodTemplate(o)
	if template == nil {
		return
	}
	var names []string
	for _, container := range slices.Concat(template.Spec.InitContainers, template.Spec.Containers) {
		for _, p := range container.Ports {
			if p.Name != "" && (p.Protocol == "" || p.Protocol == corev1.ProtocolTCP) {
				names = append(names, p.Name)
			}
		}
	}
	check := func(path string, e *api.MonitorEndpoint) {
		if e != nil && e.Port.Type == intstr.String && !slices.Contains(names, e.Port.StrVal) {
			c.add(Error, g, api.CodePort, path, "use a number, or one of: ["+strings.Join(names, ", ")+"]", "%s %s/%s has no TCP port %s", k.Kind, k.Namespace, k.Name, e.Port.StrVal)
		}
	}
	check(".spec.metrics.port", m.Spec.Metrics)
	check(".spec.status.port", m.Spec.Status)
}

// isProvisioned reports whether a workload has the name of an instance of a class.
func (c *monitorChecker) isProvisioned(k object.Key) bool {
	return slices.ContainsFunc(access.ListDeclarations(c.state, k.Namespace), func(d *access.Declaration) bool {
		return strings.HasPrefix(k.Name+"-", d.Name+"-")
	})
}

func (c *monitorChecker) checkAlerts(g checked, m *api.Monitor) {
	for _, name := range slices.Sorted(maps.Keys(m.Spec.Alerts)) {
		rule, path := m.Spec.Alerts[name], api.FieldPath(".spec.alerts", name)
		if rule.Disabled {
			defaults := alerting.ListReplaceable()
			if rule.Expr == "" && !slices.Contains(defaults, name) {
				c.add(Warning, g, codeIneffective, path, "use one of: "+strings.Join(defaults, ", "), "%s is no default alert of a workload, so nothing is disabled", name)
			}
			continue
		}
		reported := map[string]bool{}
		for _, s := range alerting.ListSelectors(rule.Expr) {
			if problem, hint := c.explainMismatch(m, s); hint != "" && !reported[problem] {
				reported[problem] = true
				c.add(Warning, g, codeIneffective, path+".expr", hint, "alert %s reads %s", name, problem)
			}
		}
	}
}

// explainMismatch returns what a selector reads and a hint, if no series can match it.
func (c *monitorChecker) explainMismatch(m *api.Monitor, s alerting.Selector) (problem, hint string) {
	own := m.Spec.Workload
	if other, isNamed := s.Labels[alerting.LabelWorkload]; isNamed {
		if other == "" || slices.ContainsFunc(api.Workloads, func(k api.Kind) bool {
			_, exists := c.state.Get(k.Key(m.Namespace, other))
			return exists || c.isProvisioned(k.Key(m.Namespace, other))
		}) {
			return "", ""
		}
		return "workload " + other + ", which does not exist in these documents", "name a workload of the Monitor's namespace"
	}
	if s.Metric == "" || c.forKubernetes && alerting.IsOfPlatform(s.Metric) && !alerting.IsBuiltin(s.Metric) { // which has many more
		return "", ""
	}
	_, isScraped := c.declared[monitorField{m.Namespace, own, ".spec.metrics"}]
	if hint := explainMissingMetric(s.Metric, isScraped); hint != "" {
		return fmt.Sprintf("%s, which %s %s does not have", s.Metric, own.Kind, own.Name), hint
	}
	known := alerting.ListLabels(s.Metric)
	if job := s.Labels[alerting.LabelJob]; known == nil && job != "" && job != own.Name {
		return fmt.Sprintf("job %s, but the series of %s %s have the job %[3]s", job, own.Kind, own.Name), "remove the label job; if the application sets it, use exported_job"
	}
	for _, label := range slices.Sorted(maps.Keys(s.Labels)) {
		if known != nil && !c.forKubernetes && label != alerting.LabelWorkloadKind && !slices.Contains(known, label) {
			return fmt.Sprintf("the label %s, which %s does not have", label, s.Metric), "remove it, or use one of: " + strings.Join(known, ", ")
		}
	}
	return "", ""
}

// explainMissingMetric returns a hint if a workload cannot have a metric, and else "".
func explainMissingMetric(metric string, isScraped bool) string {
	near := api.Nearest(metric, alerting.ListBuiltins())
	switch {
	case alerting.IsBuiltin(metric) && alerting.IsOfWorkload(metric):
		return ""
	case alerting.IsBuiltin(metric):
		return "it describes the cluster, a node or a Source, and has a default alert"
	case near != "" && (!isScraped || isTypo(metric, near)):
		return fmt.Sprintf("the nearest built-in metric is %s", near)
	case alerting.IsOfPlatform(metric):
		return "Writ's cluster records only the built-in metrics of docs/metrics.md"
	case !isScraped:
		return `declare where the pods serve their metrics, as in metrics: {port: "http"}`
	}
	return ""
}

// isTypo reports whether two names differ in at most two adjacent characters. An
// application's own metric may well resemble a built-in one more loosely.
func isTypo(a, b string) bool {
	for a != "" && b != "" && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	for a != "" && b != "" && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	return max(len(a), len(b)) <= 2
}
