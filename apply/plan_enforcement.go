package apply

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/internal/cutoff"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// accessChange is what a plan does to connections.
type accessChange struct {
	opened, closed []Access
	// The others are for Kubernetes only.
	cutOffs         []CutOff
	rolloutPolicies []object.Object
	warnings        []string
}

func (p *planner) planAccess(ctx context.Context, plan *Plan) error {
	change, err := p.backend.compareAccess(ctx, p)
	if err != nil {
		return err
	}

	plan.Opened = change.opened
	plan.Closed = change.closed
	plan.CutOffs = change.cutOffs
	plan.RolloutPolicies = sortPolicies(slices.Concat(change.rolloutPolicies, p.order.RolloutPolicies))
	p.warnings = append(p.warnings, change.warnings...)
	p.warnOfUnlabeledPods()
	return nil
}

// compareCompiledAccess compares what the policies allow on Kubernetes: the release's
// generated ones, and all others in the namespaces that they connect.
func (p *planner) compareCompiledAccess(ctx context.Context) (change accessChange, err error) {
	ends := p.listPolicyEnds()
	if len(ends) == 0 || !slices.ContainsFunc(p.items, (*item).mayChangeCallers) {
		return change, nil
	}

	r := &accessReader{client: p.client, listed: map[object.Key]bool{}}
	if err := r.readEnds(ctx, ends); err != nil {
		return change, err
	}

	c := p.buildComparison(r.objects)
	c.dropRolloutPolicies()
	change.opened, change.closed = c.compareCompiled()
	change.closed = sortAccesses(append(change.closed, p.listLateClosures()...))
	change.warnings = r.describeUnreadEnds(change.opened)

	if change.rolloutPolicies, err = p.planOpenPolicies(c, r); err != nil {
		return change, err
	}

	others, err := p.describeOtherPolicies(ctx, c, change)
	if err != nil {
		return change, err
	}
	change.warnings = append(change.warnings, others...)

	// Whoever applied the revision has consented.
	if p.release != nil && p.repeatsRevision() {
		return change, nil
	}
	cutOffs, warnings, err := p.findCutOffs(ctx, r)
	c.markUnlabeled(change.opened, decodeObservations(r.objects))
	change.cutOffs = cutOffs
	change.warnings = append(change.warnings, warnings...)
	return change, err
}

func (it *item) mayChangeCallers() bool {
	return it.mayChangeAccess() || it.Action != Unchanged && cutoff.NamesCallers(api.Kind{Group: it.Key.Group, Kind: it.Key.Kind})
}

func (it *item) losesLabels() bool {
	return it.Action == Update && lower.FindRelease(it.live) != "" && lower.FindRelease(it.result) == ""
}

// listPolicyEnds returns the namespaces that the release's generated policies connect.
func (p *planner) listPolicyEnds() []string {
	ends := map[string]bool{}
	for _, it := range p.items {
		if it.losesLabels() {
			for _, namespace := range append(lower.ListUnenforcedNamespaces(it.live), it.Key.Namespace) {
				ends[namespace] = true
			}
		}

		for _, o := range []object.Object{it.live, it.result} {
			if !lower.IsPolicy(o) {
				continue
			}
			for _, namespace := range append(lower.ListAdmittedNamespaces(o), o.Namespace(), lower.FindBackendNamespace(o)) {
				ends[namespace] = true
			}
		}
	}

	delete(ends, "")
	return slices.Sorted(maps.Keys(ends))
}

// readEnds reads all that decides about the connections of some namespaces.
func (r *accessReader) readEnds(ctx context.Context, namespaces []string) error {
	kinds := append([]api.Kind{api.Service, api.NetworkPolicy, api.Namespace}, api.Workloads...)
	return r.read(ctx, len(namespaces) > maxScopedLists, namespaces, kinds...)
}

func (r *accessReader) seesWorkloads(namespace string) bool {
	return r.canList(api.Service, namespace) && !slices.ContainsFunc(api.Workloads, func(k api.Kind) bool { return !r.canList(k, namespace) })
}

// describeUnreadEnds says which of the opened connections are only known at the release's end.
func (r *accessReader) describeUnreadEnds(opened []Access) (warnings []string) {
	for _, a := range opened {
		provider, _, _ := strings.Cut(a.Target, "/")
		for _, namespace := range []string{a.Namespace, provider} {
			_, isTried := r.listed[api.NetworkPolicy.Key(namespace, "")]
			if namespace != "" && isTried && !r.canList(api.NetworkPolicy, namespace) {
				warnings = append(warnings, fmt.Sprintf("you may not list the NetworkPolicies of %s, so it is unknown whether they allow the new connections", namespace))
			}
		}
	}

	slices.Sort(warnings)
	return slices.Compact(warnings)
}

// dropRolloutPolicies makes a resumed apply compare the same states as its first attempt.
func (c *accessComparison) dropRolloutPolicies() {
	for _, side := range []map[object.Key]object.Object{c.before, c.after} {
		maps.DeleteFunc(side, func(_ object.Key, o object.Object) bool { return lower.IsRolloutPolicy(o) })
	}
}
