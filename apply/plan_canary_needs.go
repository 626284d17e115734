package apply

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/writ-dev/writ/apply/internal/canary"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/alerting"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// CanaryRule is a declared alert of a workload that a canary watches.
type CanaryRule = canary.Rule

// planCanaryNeeds adds to a stage the evidence that its canaries need, and the parts of
// updates that precede them. The items of committed and created are written by then.
func (p *planner) planCanaryNeeds(ctx context.Context, s *Stage, committed, created []*item) error {
	written := map[*item]bool{}
	for _, it := range slices.Concat(committed, created) {
		written[it] = true
	}

	for _, it := range p.items {
		isTested := slices.ContainsFunc(s.Canaries, func(c Canary) bool { return c.Key == it.Key })
		if isTested || slices.Contains(created, it) {
			s.extend(p.listKeyExtensions(func(k object.Key) bool { return order.Reads(it.doc, k) })...)
		}

		for i := range s.Canaries {
			if it.mayWidenAccessOf(s.Canaries[i].Key) {
				s.extend(Extension{Key: it.Key, AddsAccess: true})
			}
			if p.planMonitoring(&s.Canaries[i], it, written[it]) {
				s.extend(Extension{Key: it.Key})
			}
		}
	}
	s.Extended = slices.DeleteFunc(s.Extended, func(e Extension) bool {
		return slices.ContainsFunc(committed, func(it *item) bool { return it.Key == e.Key })
	})

	for i := range s.Canaries {
		if err := p.addForeignMonitors(ctx, &s.Canaries[i]); err != nil {
			return err
		}
		p.planDeferredMetrics(&s.Canaries[i])
	}
	return nil
}

// mayWidenAccessOf reports whether an item is the update of a rule that a workload's new pods may
// need, and that can precede them.
func (it *item) mayWidenAccessOf(workload object.Key) bool {
	return it.isExtensible() && givesAccessTo(it.doc, workload) && order.OnlyGivesAccess(it.live) && order.OnlyGivesAccess(it.doc)
}

// planDeferredMetrics handles a scrape that changes after the canary. If the workload has
// alerts, their silence is evidence only if the present scrape works for the new pods.
func (p *planner) planDeferredMetrics(c *Canary) {
	if !c.MetricsDeferred {
		return
	}

	effect := "may not see the new pods' metrics"
	isOwnAlert := func(r CanaryRule) bool { return r.Workload == c.Key && (!r.Superseded || r.Expr != "") }
	if slices.ContainsFunc(c.Rules, isOwnAlert) {
		c.Scraped = true
		effect = "passes only if the new pods can be scraped as before"
	}

	p.warnings = append(p.warnings, fmt.Sprintf(
		"the metrics settings of %s change only after its canary, which %s; apply the two changes one after the other", c.Key, effect))
}

// planMonitoring adds the rules and the scrape that an item declares for a canary. It
// reports whether they work only once the item is extended.
func (p *planner) planMonitoring(c *Canary, it *item, isWritten bool) (needsExtension bool) {
	if len(c.Alerts) == 0 {
		return false
	}
	during := it.live
	if isWritten && it.Action == Create {
		during = it.doc
	}
	hasRules := c.addRules(during, it.doc)

	current := lower.IdentifyScrape(it.live, c.Key)
	wanted := lower.IdentifyScrape(it.doc, c.Key)
	addsMetrics := hasKind(it.Key, api.MonitorKind) && it.isExtensible() && current == "" && wanted != ""
	switch {
	case wanted == "":
	case wanted == current, isWritten, addsMetrics, it.Action == Unchanged:
		c.Scraped = true
	default:
		c.MetricsDeferred = true
	}

	// Prometheus selects its objects by their labels.
	isRelabeled := it.isExtensible() && lower.IsForPrometheus(it.doc) && !maps.Equal(it.live.Meta().Labels, it.result.Meta().Labels)
	return addsMetrics || isRelabeled && (hasRules || wanted != "")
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
		if !slices.ContainsFunc(wanted, func(r CanaryRule) bool { return r.Workload == rule.Workload && r.Name == rule.Name }) {
			c.Rules = append(c.Rules, CanaryRule{Workload: rule.Workload, Name: rule.Name, Superseded: true})
		}
	}
	return len(wanted) > 0
}

func (c *Canary) listWatchedRules(o object.Object) (rules []CanaryRule) {
	for _, r := range lower.ListRules(o) {
		workload := canary.FindWorkload(r.Labels)
		if slices.Contains(c.Alerts, workload) && r.Labels[alerting.LabelSeverity] != alerting.Info {
			rules = append(rules, CanaryRule{Workload: workload, Name: r.Name, Expr: r.Expr})
		}
	}
	return rules
}

// addForeignMonitors adds what Monitors outside the release declare, as far as the user may read them.
func (p *planner) addForeignMonitors(ctx context.Context, c *Canary) error {
	if !p.backend.servesWritKinds() {
		return nil
	}
	namespaces := map[string]bool{}
	for _, k := range c.Alerts {
		namespaces[k.Namespace] = true
	}

	for _, namespace := range slices.Sorted(maps.Keys(namespaces)) {
		monitors, err := request.ListVisible(ctx, p.client, api.MonitorKind, namespace)
		if err != nil {
			return err
		}
		for _, m := range monitors {
			if !slices.ContainsFunc(p.items, func(it *item) bool { return it.Key == m.Key() }) {
				c.addRules(m, m)
				c.Scraped = c.Scraped || lower.IdentifyScrape(m, c.Key) != ""
			}
		}
	}
	return nil
}
