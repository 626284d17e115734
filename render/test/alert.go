package test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/common/model"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/alerting"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// alertTimeout bounds one test's evaluation.
const alertTimeout = time.Minute

// checkAlerts evaluates the rules of the test's workload on its series.
func (c *testCase) checkAlerts(ctx context.Context, b *render.Bundle) (problems diag.List) {
	a := c.spec.alerts
	if a == nil {
		return nil
	}
	objects := expandInstances(b)
	subject, problems := c.findSubject(objects)
	if problems != nil {
		return problems
	}
	rules, err := listRules(objects, subject)
	if err != nil {
		return c.placed(err)
	}
	var names, metrics []string
	for _, r := range rules {
		names = append(names, r.Name)
		for _, s := range alerting.ListSelectors(r.Expr) {
			metrics = append(metrics, s.Metric)
		}
	}
	var samples alerting.Samples
	for _, f := range a.series {
		if metric, err := samples.AddScraped(subject, f.Name, f.Value.Text, a.interval); err != nil {
			problems = append(problems, c.problem("TEST002", f.Pos, "", "series %s: %v", f.Name, err)...)
		} else if !slices.Contains(metrics, metric) && !slices.Contains(metrics, "") {
			problems = append(problems, c.problem("TEST002", f.Pos, suggest(metric, metrics), "no alert of %s reads %s", a.workload, metric)...)
		}
	}
	for _, m := range a.moments {
		for _, w := range m.firing {
			if !slices.Contains(names, w.name) {
				problems = append(problems, c.problem("TEST002", w.pos, suggest(w.name, names), "%s has no enabled alert %s", a.workload, w.name)...)
			}
		}
	}
	if problems != nil {
		return problems
	}
	return c.simulate(ctx, subject, rules, &samples)
}

// simulate compares each moment with the last evaluation at or before it.
func (c *testCase) simulate(ctx context.Context, subject alerting.Subject, rules []alerting.Rule, samples *alerting.Samples) (problems diag.List) {
	ctx, cancel := context.WithTimeoutCause(ctx, alertTimeout, errors.New("a test of alerts may take at most one minute"))
	defer cancel()
	engine, states, next := alerting.NewEngine(alertTimeout), make([]alerting.State, len(rules)), time.Duration(0)
	for _, m := range c.spec.alerts.moments {
		for ; next <= m.at; next += alerting.Interval {
			for i, r := range rules {
				var err error
				if states[i], err = r.Evaluate(ctx, engine, samples, states[i], time.Unix(0, 0).Add(next)); err != nil {
					return c.problem("TEST009", m.pos, "", "evaluate %s at %s: %v", r.Name, model.Duration(next), errors.Join(context.Cause(ctx), err))
				}
			}
		}
		var active []api.Alert
		for _, s := range states {
			active = append(active, slices.DeleteFunc(s.List(), func(a api.Alert) bool {
				return a.State == api.AlertResolved || !hasLabels(a, subject.Labels())
			})...)
		}
		problems = append(problems, c.compareAlerts(m, active)...)
	}
	return problems
}

func (c *testCase) compareAlerts(m moment, active []api.Alert) (problems diag.List) {
	for _, w := range m.firing {
		if slices.ContainsFunc(active, w.matches) {
			continue
		}
		p := c.problem("TEST009", w.pos, "", "at %s, %s does not fire as expected", model.Duration(m.at), w.name)
		for _, a := range active {
			if a.Name == w.name && len(p[0].Notes) < maxDifferences {
				p[0].Notes = append(p[0].Notes, diag.Note{Text: describeAlert(a)})
			}
		}
		problems = append(problems, p...)
	}
	for _, a := range active {
		if a.State == api.AlertFiring && !slices.ContainsFunc(m.firing, func(w wantedAlert) bool { return w.matches(a) }) {
			problems = append(problems, c.problem("TEST009", m.pos, "", "at %s, an unexpected %s", model.Duration(m.at), describeAlert(a))...)
		}
	}
	return problems
}

func (w wantedAlert) matches(a api.Alert) bool {
	return a.State == api.AlertFiring && a.Name == w.name && (w.summary == nil || *w.summary == a.Summary) && hasLabels(a, w.labels)
}

func hasLabels(a api.Alert, labels map[string]string) bool {
	for name, value := range labels {
		if a.Labels[name] != value {
			return false
		}
	}
	return true
}

func describeAlert(a api.Alert) string {
	return fmt.Sprintf("%s is %s, active since %s, with summary %q and labels %s", a.Name, a.State,
		model.Duration(a.ActiveAt.Sub(time.Unix(0, 0))), a.Summary, strings.TrimPrefix(fmt.Sprint(a.Labels), "map"))
}

// expandInstances returns a bundle's objects with those that its classes provision.
func expandInstances(b *render.Bundle) (objects []object.Object) {
	for _, d := range b.Documents {
		objects = append(objects, d.Object)
	}

	instances, _ := access.ExpandInstances(access.NewObjects(objects)) // none for a class of another project
	return append(objects, instances...)
}

// findSubject resolves "NAME", "Kind/NAME" or "NAMESPACE/Kind/NAME".
func (c *testCase) findSubject(objects []object.Object) (alerting.Subject, diag.List) {
	name, pos := c.spec.alerts.workload, c.spec.fields["workload"].Value.Pos
	found, names := map[string]alerting.Subject{}, []string{}
	for _, o := range objects {
		if !slices.ContainsFunc(api.Workloads, func(k api.Kind) bool { return k.Is(o) }) {
			continue
		}
		names = append(names, o.Name())
		if full := o.Namespace() + "/" + o.Kind() + "/" + o.Name(); strings.HasSuffix("/"+full, "/"+name) {
			found[full] = alerting.Subject{Namespace: o.Namespace(), Workload: api.WorkloadReference{Kind: o.Kind(), Name: o.Name()}}
		}
	}
	switch keys := slices.Sorted(maps.Keys(found)); len(keys) {
	case 0:
		return alerting.Subject{}, c.problem("TEST002", pos, suggest(name, names), "the documents have no workload %q", name)
	case 1:
		return found[keys[0]], nil
	default:
		return alerting.Subject{}, c.problem("TEST002", pos, "use one of "+strings.Join(keys, ", "), "several workloads are named %q", name)
	}
}

// listRules returns a workload's alerts, and the defaults that they do not replace.
func listRules(objects []object.Object, s alerting.Subject) ([]alerting.Rule, error) {
	rules := alerting.ListWorkloadDefaults()
	for o := range access.NewObjects(objects).List(api.Group, api.MonitorKind.Kind, s.Namespace) {
		m, err := api.Decode[api.Monitor](o)
		if err != nil {
			return nil, err
		} else if m.Spec.Workload != s.Workload {
			continue
		}
		for _, name := range slices.Sorted(maps.Keys(m.Spec.Alerts)) {
			if rules = slices.DeleteFunc(rules, func(r alerting.Rule) bool { return r.Name == name }); m.Spec.Alerts[name].Disabled {
				continue
			}
			r, err := alerting.Compile(s, name, m.Spec.Alerts[name])
			if err != nil {
				return nil, fmt.Errorf("%s: alert %s: %w", o.Key(), name, err)
			}
			rules = append(rules, r)
		}
	}
	return rules, nil
}

func suggest(name string, known []string) string {
	if near := api.Nearest(name, known); near != "" {
		return api.DidYouMean(near)
	}
	known = slices.Compact(slices.Sorted(slices.Values(known)))
	if len(known) == 0 || len(known) > maxDifferences {
		return ""
	}
	return "use one of " + strings.Join(known, ", ")
}
