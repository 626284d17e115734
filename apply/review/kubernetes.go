package review

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/chartaccess"
)

// targetKube is the target whose Dependencies are compiled.
const targetKube = "kube"

// Setting is a changed project setting that affects where a project is applied, or how
// network access is enforced.
type Setting struct {
	// Environment is the name of the environment.
	Environment string `json:"environment,omitempty"`
	// Name is the setting's name, such as "target" or "kubernetes.dns".
	Name string `json:"name"`
	// Old is the value in the base, or empty if it is unset.
	Old string `json:"old,omitempty"`
	// New is the value in the head, or empty if it is unset.
	New string `json:"new,omitempty"`
}

func listSettings(target string, d Destination, b *render.Bundle) map[string]string {
	k := cmp.Or(b.Kubernetes, new(render.Kubernetes))
	settings := map[string]string{
		"name": d.Name, "context": d.Context, "server": d.Server, "copies.host": d.CopyHost, "copies.share": d.CopyShare,
		"target": target, "kubernetes.dependencies": k.Dependencies, "kubernetes.hosts": k.Hosts, "kubernetes.dns": k.DNS,
		"kubernetes.clusterCIDRs": strings.Trim(fmt.Sprint(k.ClusterCIDRs), "[]"),
	}
	for name, s := range k.Services {
		var ports []string
		for _, p := range s.Ports {
			ports = append(ports, p.Port+":"+p.Target+"/"+cmp.Or(p.Protocol, "TCP"))
		}
		name = "kubernetes.services." + name
		settings[name+".selector"] = strings.TrimSuffix(strings.TrimPrefix(fmt.Sprint(s.Selector), "map["), "]")
		settings[name+".cidrs"] = strings.Trim(fmt.Sprint(s.CIDRs), "[]")
		settings[name+".ports"] = strings.Join(ports, " ")
	}
	for name, c := range k.Callers {
		name = "kubernetes.callers." + name
		settings[name+".namespace"] = c.Namespace
		settings[name+".selector"] = labels.Set(c.Selector).String()
		settings[name+".cidrs"] = strings.Trim(fmt.Sprint(c.CIDRs), "[]")
		settings[name+".to"] = strings.Trim(fmt.Sprint(c.To), "[]")
		if c.Routes {
			settings[name+".routes"] = "true"
		}
	}
	return settings
}

func compareSettings(p Pair) (changes []Setting) {
	if p.Old == nil || p.New == nil || p.BaseError != nil {
		return nil
	}
	old, next := listSettings(p.OldTarget, p.OldDestination, p.Old), listSettings(p.NewTarget, p.NewDestination, p.New)
	old["environment"] = cmp.Or(p.oldEnvironment, p.Environment)
	next["environment"] = p.Environment

	both := maps.Clone(old)
	maps.Copy(both, next)
	for _, name := range slices.Sorted(maps.Keys(both)) {
		if old[name] != next[name] {
			changes = append(changes, Setting{p.Environment, name, old[name], next[name]})
		}
	}
	return changes
}

func (r *Review) formatSettings() (lines []string) {
	for _, s := range r.Settings {
		lines = append(lines, fmt.Sprintf("! %s%s: %s → %s", strings.TrimPrefix(s.Environment+": ", ": "), s.Name, cmp.Or(s.Old, "(none)"), cmp.Or(s.New, "(none)")))
		if s.Name == "name" || s.Name == "environment" {
			lines = append(lines, "! a release with a new name takes over its objects with --adopt, or by itself in sync")
		}
	}
	return lines
}

// compareAccess compares the connections by the rules of the environment's target.
func (c *comparison) compareAccess(p Pair, e *Environment, changesSettings bool) error {
	target := p.NewTarget
	if p.New == nil {
		target = p.OldTarget
	}
	if target == targetKube {
		before, after := apply.Precompile(p.Old, p.Release), apply.Precompile(p.New, p.Release)
		opened, closed := before.CompareAccess(after)
		c.addAccess(Access{Environment: p.Environment}, opened, closed)
		c.countGenerated(before.Documents, after.Documents)
		if len(after.Errors) > 0 {
			e.CompileError = describeErrors(after.Errors, "no source position is known")
		}
		return nil
	}
	opened, closed, err := apply.CompareAccess(documents(chartaccess.Predict(p.Old)), documents(chartaccess.Predict(p.New)))
	c.addAccess(Access{Environment: p.Environment}, opened, closed)
	if target == "" && changesSettings { // it may be applied with --target kube
		before := *p.New
		before.Kubernetes = p.Old.Kubernetes
		opened, closed = apply.Precompile(&before, p.Release).CompareAccess(apply.Precompile(p.New, p.Release))
		c.addAccess(Access{Environment: p.Environment, OnlyKubernetes: true}, opened, closed)
	}
	return err
}

func (c *comparison) addAccess(a Access, opened, closed []apply.Access) {
	for _, a.Access = range opened {
		c.review.Opened = append(c.review.Opened, a)
	}
	for _, a.Access = range closed {
		c.review.Closed = append(c.review.Closed, a)
	}
}

// countGenerated counts the generated policies that differ.
func (c *comparison) countGenerated(before, after []render.Document) {
	versions := map[object.Key][2]object.Object{}
	for i, side := range [][]render.Document{before, after} {
		for _, d := range side {
			if lower.IsPolicy(d.Object) {
				pair := versions[d.Object.Key()]
				pair[i] = d.Object
				versions[d.Object.Key()] = pair
			}
		}
	}
	c.generated = lower.PolicySummary{}
	for _, v := range versions {
		if v[0].IsZero() || v[1].IsZero() || string(v[0].JSON()) != string(v[1].JSON()) {
			c.generated.Add(v[0], v[1])
		}
	}
}
