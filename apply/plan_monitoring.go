package apply

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/promoperator"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// getPrometheus returns nil without the setting, as in a rollback.
func (p *planner) getPrometheus() *render.Prometheus {
	if p.given.Kubernetes == nil || p.backend.servesWritKinds() {
		return nil
	}
	return p.given.Kubernetes.Prometheus
}

// warnAboutMonitoring names the monitors and rules that Kubernetes will accept, but
// that no server is known to load or to be able to scrape.
func (p *planner) warnAboutMonitoring(ctx context.Context) error {
	var monitors []object.Object
	for _, it := range p.items {
		isApplied := !it.doc.IsZero() && !it.result.IsZero()
		if isApplied && promoperator.ListServerKinds(it.Key) != nil {
			monitors = append(monitors, it.result)
		}
	}
	if len(monitors) == 0 {
		return nil
	}

	reader := newMonitoringReader(p.client, p.kinds, p.options.Namespace)
	if settings := p.getPrometheus(); settings != nil {
		reader.preferred = settings.GetScraperNamespace()
	}
	for _, it := range p.items {
		if it.Action == Delete || !it.result.IsZero() {
			reader.planned[it.Key] = it.result
		}
	}

	subjects := map[string][]string{} // by problem
	for _, m := range monitors {
		problems, err := p.findMonitorProblems(ctx, reader, m)
		if err != nil {
			return err
		}
		for _, problem := range problems {
			subjects[problem] = append(subjects[problem], m.Key().Kind+" "+m.Namespace()+"/"+m.Key().Name)
		}
	}

	for _, problem := range slices.Sorted(maps.Keys(subjects)) {
		p.warnings = append(p.warnings, some(subjects[problem])+" "+problem)
	}
	return nil
}

// findMonitorProblems returns phrases that follow the names of one or more monitors.
func (p *planner) findMonitorProblems(ctx context.Context, reader *monitoringReader, m object.Object) ([]string, error) {
	selections, unread, err := reader.compare(ctx, m.Key(), m.Meta().Labels)
	if err != nil {
		return nil, err
	}
	if len(selections) == 0 || !selections[0].IsSelected() {
		return []string{explainUnselected(m, selections, unread)}, nil
	}

	hasScrapePolicy := m.Key().Kind == "PodMonitor" && lower.IsGeneratedForPrometheus(m) &&
		p.getPrometheus() != nil && p.given.Kubernetes.Dependencies == render.DependenciesEnforce
	if !hasScrapePolicy {
		return nil, nil
	}

	var problems []string
	for _, s := range selections {
		if !s.IsSelected() {
			break
		}
		if problem := explainBlockedScrape(ctx, reader, s.Server, p.getPrometheus()); problem != "" {
			problems = append(problems, problem)
		}
	}
	return problems, nil
}

// explainUnselected describes the servers that come closest to selecting a monitor.
func explainUnselected(m object.Object, selections []promoperator.Selection, unread []string) string {
	const maxServers = 3

	setting := "metadata.labels"
	if lower.IsGeneratedForPrometheus(m) {
		setting = "kubernetes.prometheus.labels in " + render.ProjectFile
	}

	if len(selections) == 0 && len(unread) == 0 {
		kinds := strings.Join(promoperator.ListServerKinds(m.Key()), " or ")
		return fmt.Sprintf("will have no effect, unless another collector reads the operator's kinds: the cluster has no %s", kinds)
	}

	isUnknown := len(unread) > 0 || selections[0].Unknown && !selections[0].NeedsLabels()
	reasons := slices.Clone(unread)
	for _, s := range selections[:min(len(selections), maxServers)] {
		reasons = append(reasons, describeSelection(s, setting))
	}
	if len(selections) > maxServers {
		reasons = append(reasons, fmt.Sprintf("%d more servers were compared", len(selections)-maxServers))
	}
	if len(selections) == 0 {
		reasons = append(reasons, "ask an administrator whether Prometheus selects the labels of "+setting)
	}

	if isUnknown {
		return "may not be selected by any Prometheus: " + strings.Join(reasons, "; ")
	}
	return "will not be selected by any Prometheus: " + strings.Join(reasons, "; ")
}

func describeSelection(s promoperator.Selection, setting string) string {
	var reasons []string
	if s.Obstacle != "" {
		reasons = append(reasons, s.Obstacle)
	}
	if len(s.Missing) > 0 {
		reasons = append(reasons, fmt.Sprintf("selects by label, so add %s to %s", promoperator.FormatLabels(s.Missing), setting))
	}
	if len(s.Excess) > 0 {
		reasons = append(reasons, fmt.Sprintf("excludes by label, so remove %s from %s", strings.Join(s.Excess, ", "), setting))
	}
	return s.Server.String() + " " + strings.Join(reasons, ", and ")
}

// explainBlockedScrape returns "" if the generated scrape policy admits a server's pods.
func explainBlockedScrape(ctx context.Context, reader *monitoringReader, s *promoperator.Server, settings *render.Prometheus) string {
	if s.HostNetwork {
		return fmt.Sprintf("may not be scraped by %s: it uses the host's network, and the writ-scrape policy admits only pods; admit the nodes' addresses with a NetworkPolicy", s)
	}

	var fixes []string
	if s.Key.Namespace != settings.GetScraperNamespace() {
		fixes = append(fixes, "kubernetes.prometheus.namespace to "+s.Key.Namespace)
	}
	if !reader.hasPodLabels(ctx, s, settings.Selector) {
		fixes = append(fixes, "kubernetes.prometheus.selector to "+promoperator.FormatLabels(s.GetPodSelector()))
	}
	if len(fixes) == 0 {
		return ""
	}

	return fmt.Sprintf("will be selected by %s, but the writ-scrape policy admits only pods with %s in namespace %s; in %s, set %s",
		s, promoperator.FormatLabels(settings.Selector), settings.GetScraperNamespace(), render.ProjectFile, strings.Join(fixes, " and "))
}

// FindMonitorLabels returns the labels with which a server of the Prometheus Operator
// selects an object in a namespace. kind is one such as PodMonitor or PrometheusRule.
// The result is empty if no label is needed, or no server can be read; a plan warns if
// none selects the object.
func FindMonitorLabels(ctx context.Context, c api.Client, kind, namespace string) (map[string]string, error) {
	reader := newMonitoringReader(c, newKinds(c, nil), namespace)
	selections, _, err := reader.compare(ctx, object.Key{Group: promoperator.Group, Kind: kind, Namespace: namespace}, nil)
	if err != nil || len(selections) == 0 {
		return nil, err
	}
	return selections[0].Missing, nil
}
