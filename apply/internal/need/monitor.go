package need

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/promoperator"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// checkMonitors requires a server that loads each monitor and rule, and that may scrape its pods.
func checkMonitors(in Input) (findings []Finding) {
	subjects := map[Finding][]string{}
	for _, m := range in.Objects {
		if promoperator.ListServerKinds(m.Key()) == nil {
			continue
		}
		for _, f := range checkMonitor(in, m.Object) {
			subjects[f] = append(subjects[f], m.Kind()+" "+m.Namespace()+"/"+m.Name())
		}
	}

	for _, f := range slices.SortedFunc(maps.Keys(subjects), func(a, b Finding) int { return strings.Compare(a.Problem, b.Problem) }) {
		f.Problem = display.ListSome(subjects[f]) + " " + f.Problem
		findings = append(findings, f)
	}
	return findings
}

// checkMonitor returns problems that follow the names of one or more monitors.
func checkMonitor(in Input, m object.Object) (findings []Finding) {
	settings := cmp.Or(in.Settings, new(render.Kubernetes))
	preferred := cmp.Or(settings.Prometheus, new(render.Prometheus)).GetScraperNamespace()

	selections, unread := in.Facts.CompareMonitor(m.Key(), m.Meta().Labels, preferred, in.Namespace)
	if len(selections) == 0 || !selections[0].IsSelected() {
		return []Finding{explainUnselected(m, selections, unread)}
	}

	hasScrapePolicy := m.Kind() == "PodMonitor" && lower.IsGeneratedForPrometheus(m) &&
		settings.Prometheus != nil && settings.IsEnforced()
	for _, s := range selections {
		if !hasScrapePolicy || !s.IsSelected() {
			break
		}
		if problem := explainBlockedScrape(in, s.Server); problem != "" {
			findings = append(findings, Finding{Problem: problem})
		}
	}
	return findings
}

// explainUnselected describes the servers that come closest to selecting a monitor.
func explainUnselected(m object.Object, selections []promoperator.Selection, unread []string) Finding {
	const maxServers = 3

	setting := "metadata.labels"
	if lower.IsGeneratedForPrometheus(m) {
		setting = "kubernetes.prometheus.labels in " + render.ProjectFile
	}

	if len(selections) == 0 && len(unread) == 0 {
		kinds := strings.Join(promoperator.ListServerKinds(m.Key()), " or ")
		return Finding{Problem: "will have no effect, unless another collector reads the operator's kinds: the cluster has no " + kinds}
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
		return Finding{IsUnknown: true, Problem: "may not be selected by any Prometheus: " + strings.Join(reasons, "; ")}
	}
	return Finding{Problem: "will not be selected by any Prometheus: " + strings.Join(reasons, "; ")}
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
func explainBlockedScrape(in Input, s *promoperator.Server) string {
	settings := in.Settings.Prometheus
	if s.HostNetwork {
		return fmt.Sprintf("may not be scraped by %s: it uses the host's network, and the writ-scrape policy admits only pods; admit the nodes' addresses with a NetworkPolicy", s)
	}

	var fixes []string
	if s.Key.Namespace != settings.GetScraperNamespace() {
		fixes = append(fixes, "kubernetes.prometheus.namespace to "+s.Key.Namespace)
	}
	if !in.Facts.HasPodLabels(s, settings.Selector) {
		fixes = append(fixes, "kubernetes.prometheus.selector to "+promoperator.FormatLabels(s.GetPodSelector()))
	}
	if len(fixes) == 0 {
		return ""
	}

	return fmt.Sprintf("will be selected by %s, but the writ-scrape policy admits only pods with %s in namespace %s; in %s, set %s",
		s, promoperator.FormatLabels(settings.Selector), settings.GetScraperNamespace(), render.ProjectFile, strings.Join(fixes, " and "))
}
