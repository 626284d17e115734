package canaryplan

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/apply/internal/canary"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/alerting"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// listWatchedWorkloads returns a Deployment and the workloads that declare one of its Services,
// in the documents or, as far as the user may read them, in the cluster.
func listWatchedWorkloads(ctx context.Context, in Input, d Deployment) ([]object.Key, error) {
	objects := slices.Clone(in.Documents)
	if !in.IsKubernetes {
		for _, scope := range []struct {
			kind      api.Kind
			namespace string
		}{{api.Service, d.Key.Namespace}, {api.DependencyKind, d.Key.Namespace}, {api.DependencyKind, ""}} {
			live, err := in.ListVisible(ctx, scope.kind, scope.namespace)
			if err != nil {
				return nil, err
			}
			objects = append(objects, live...)
		}
	}

	template, _ := api.PodTemplate(d.Result)
	state := access.NewObjects(objects)
	consumers := map[object.Key]bool{}
	for _, o := range objects {
		if !api.DependencyKind.Is(o) {
			continue
		}
		dependency, _ := api.Decode[api.Dependency](o) // The server reports an invalid Dependency.
		if dependency == nil || dependency.TargetService() == nil {
			continue
		}

		s := access.Find[corev1.Service](state, access.FindDestination(state, dependency).Key)
		if s != nil && s.Namespace == d.Key.Namespace && len(s.Spec.Selector) > 0 && labels.SelectorFromSet(s.Spec.Selector).Matches(labels.Set(template.Labels)) {
			consumers[access.ConsumerKey(dependency)] = true
		}
	}

	delete(consumers, d.Key)
	return append([]object.Key{d.Key}, slices.SortedFunc(maps.Keys(consumers), compareKeys)...), nil
}

func compareKeys(a, b object.Key) int {
	return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
}

// addMonitoring adds the rules and the scrape that an object declares for the canary. It reports
// whether they work only once the object is extended. isWritten says that the change precedes
// the canary.
func (c *Canary) addMonitoring(change Change, isWritten bool) (needsExtension bool) {
	if len(c.Alerts) == 0 {
		return false
	}

	during := change.Live
	if isWritten && change.Action == Create {
		during = change.Document
	}
	hasRules := c.addRules(during, change.Document)

	current := lower.IdentifyScrape(change.Live, c.Key)
	wanted := lower.IdentifyScrape(change.Document, c.Key)
	addsMetrics := hasKind(change.Key, api.MonitorKind) && change.IsExtensible && current == "" && wanted != ""
	switch {
	case wanted == "":
	case wanted == current, isWritten, addsMetrics, change.Action == Unchanged:
		c.Scraped = true
	default:
		c.MetricsDeferred = true
	}

	// Prometheus selects its objects by their labels.
	isRelabeled := change.IsExtensible && lower.IsForPrometheus(change.Document) && !maps.Equal(change.Live.Meta().Labels, change.Result.Meta().Labels)
	isNeeded := hasRules || wanted != ""
	return addsMetrics || (isRelabeled && isNeeded)
}

// addRules adds the rules of an object, given its forms during the canary and after the
// apply. Either may be zero. It reports whether any rule remains after the apply.
func (c *Canary) addRules(during, after object.Object) bool {
	loaded := c.listWatchedRules(during)
	wanted := c.listWatchedRules(after)

	for _, rule := range wanted {
		rule.Superseded = !slices.Contains(loaded, rule)
		if !rule.Superseded {
			rule.Expr = ""
		}
		c.Rules = append(c.Rules, rule)
	}

	for _, rule := range loaded {
		if !slices.ContainsFunc(wanted, func(r canary.Rule) bool { return r.Workload == rule.Workload && r.Name == rule.Name }) {
			c.Rules = append(c.Rules, canary.Rule{Workload: rule.Workload, Name: rule.Name, Superseded: true})
		}
	}
	return len(wanted) > 0
}

func (c *Canary) listWatchedRules(o object.Object) (rules []canary.Rule) {
	for _, r := range lower.ListRules(o) {
		workload := canary.FindWorkload(r.Labels)
		if slices.Contains(c.Alerts, workload) && r.Labels[alerting.LabelSeverity] != alerting.Info {
			rules = append(rules, canary.Rule{Workload: workload, Name: r.Name, Expr: r.Expr})
		}
	}
	return rules
}

// addForeignMonitors adds what Monitors outside the release declare, as far as the user may read them.
func (c *Canary) addForeignMonitors(ctx context.Context, in Input) error {
	if in.IsKubernetes {
		return nil
	}

	namespaces := map[string]bool{}
	for _, k := range c.Alerts {
		namespaces[k.Namespace] = true
	}

	for _, namespace := range slices.Sorted(maps.Keys(namespaces)) {
		monitors, err := in.ListVisible(ctx, api.MonitorKind, namespace)
		if err != nil {
			return err
		}
		for _, m := range monitors {
			if _, isInRelease := in.findChange(m.Key()); !isInRelease {
				c.addRules(m, m)
				c.Scraped = c.Scraped || lower.IdentifyScrape(m, c.Key) != ""
			}
		}
	}
	return nil
}

// planDeferredMetrics handles a scrape that changes after the canary. If the workload has
// alerts, their silence is evidence only if the present scrape works for the new pods.
func (c *Canary) planDeferredMetrics() (warnings []string) {
	if !c.MetricsDeferred {
		return nil
	}

	effect := "may not see the new pods' metrics"
	isOwnAlert := func(r canary.Rule) bool { return r.Workload == c.Key && (!r.Superseded || r.Expr != "") }
	if slices.ContainsFunc(c.Rules, isOwnAlert) {
		c.Scraped = true
		effect = "passes only if the new pods can be scraped as before"
	}

	return []string{fmt.Sprintf("the metrics settings of %s change only after its canary, which %s; apply the two changes one after the other", c.Key, effect)}
}
