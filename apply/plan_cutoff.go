package apply

import (
	"context"
	"fmt"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/internal/cutoff"
	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

// CutOff is a known caller that a plan for Kubernetes takes a connection from.
type CutOff = cutoff.CutOff

// findCutOffs reads who calls the release's pods, and returns those that lose a connection.
func (p *planner) findCutOffs(ctx context.Context, r *accessReader) (_ []CutOff, warnings []string, _ error) {
	if namespaces := p.listCalledNamespaces(); len(namespaces) > 0 {
		var err error
		if warnings, err = p.readCallers(ctx, r, namespaces); err != nil {
			return nil, nil, err
		}
	}

	c := p.buildComparison(r.objects)
	c.dropRolloutPolicies()
	cutOffs, doubts := cutoff.Find(cutoff.Change{
		Before: buildCallerState(c.before),
		After:  buildCallerState(c.after),
		Hooks:  p.buildHookStates(c),
		IsOwn: func(k object.Key) bool {
			return k.Name != "" && !c.foreign[k] && !(c.before[k].IsZero() && c.after[k].IsZero())
		},
		SeesWorkloads: r.seesWorkloads,
	})
	return cutOffs, slices.Concat(warnings, doubts, describeAbsentCallers(c, r)), nil
}

// listCalledNamespaces returns those in which the release has a workload that is or will be isolated.
func (p *planner) listCalledNamespaces() []string {
	namespaces := p.listIsolatedNamespaces()
	for _, it := range p.items {
		if lower.IsDefaultPolicy(it.live) || it.losesLabels() {
			namespaces = append(namespaces, it.Key.Namespace)
		}
	}
	return compactNamespaces(namespaces)
}

// listIsolatedNamespaces returns those in which the release's policies will isolate a workload that exists, or a hook.
func (p *planner) listIsolatedNamespaces() (namespaces []string) {
	enforced := map[string]bool{}
	for _, it := range p.items {
		if it.Action != Delete && lower.IsDefaultPolicy(it.findOutcome()) {
			enforced[it.Key.Namespace] = true
		}
	}

	for _, it := range p.items {
		if enforced[it.Key.Namespace] && !it.live.IsZero() && lower.FindRelease(it.findOutcome()) != "" {
			namespaces = append(namespaces, it.Key.Namespace)
		}
	}
	for _, namespace := range p.listHookNamespaces() {
		if enforced[namespace] {
			namespaces = append(namespaces, namespace)
		}
	}

	slices.Sort(namespaces)
	return slices.Compact(namespaces)
}

// findOutcome returns the object as the plan leaves it, or the zero Object.
func (it *item) findOutcome() object.Object {
	if it.Action == Delete {
		return object.Object{}
	}
	if it.Action == Unchanged || it.result.IsZero() {
		return it.live
	}
	return it.result
}

// readCallers reads the objects that name callers of some namespaces, and those callers.
// If the plan begins to enforce or changes an Offer, the warnings say what is unknown.
func (p *planner) readCallers(ctx context.Context, r *accessReader, namespaces []string) (warnings []string, _ error) {
	served, err := p.kinds.all(ctx)
	if err != nil {
		return nil, err
	}

	// The other kinds of routes are built in or have CRDs, so they need no second server.
	const aggregatedRoutes = "route.openshift.io"
	if p.kinds.incomplete != nil && p.kinds.incomplete.HasGroup(aggregatedRoutes) {
		warnings = append(warnings, aggregatedRoutes+" did not respond, so it is unknown whether the plan cuts off any of its routes")
	}

	kinds := append(slices.DeleteFunc(slices.Clone(served), func(k api.Kind) bool { return !cutoff.NamesCallers(k) }), api.NetworkPolicy, api.Service)
	if err := r.read(ctx, true, namespaces, kinds...); err != nil {
		return nil, err
	}
	if err := r.read(ctx, false, namespaces, selectKinds(served, api.ObservationKind)...); err != nil {
		return nil, err
	}
	if err := r.readUnenforced(ctx); err != nil {
		return nil, err
	}
	if err := r.readEnds(ctx, listCallerNamespaces(r.objects, namespaces)); err != nil {
		return nil, err
	}

	for _, namespace := range namespaces {
		begins := slices.ContainsFunc(p.items, func(it *item) bool {
			return it.Key.Namespace == namespace && it.Action == Create && lower.IsDefaultPolicy(it.result)
		})
		if begins || slices.ContainsFunc(p.items, func(it *item) bool { return it.Key.Namespace == namespace && it.changesOffer() }) {
			warnings = append(warnings, r.describeUnreadCallers(namespace, kinds)...)
		}
		if !begins {
			continue
		}

		coverage, err := readCoverage(ctx, p.client, namespace, decodeObservations(r.objects))
		if err != nil {
			return nil, err
		}
		warnings = append(warnings, describeUnobserved(coverage[0]))
	}
	return warnings, nil
}

// changesOffer reports whether an item changes or removes what other releases connect to.
func (it *item) changesOffer() bool {
	if hasKind(it.Key, api.Service) && !it.live.IsZero() {
		offer, _ := lower.FindPublishedOffer(it.live)
		return offer != nil && (it.Action == Delete || it.changesField(".spec"))
	}
	return it.Action.isWrite() && lower.FindAudience(it.live) == lower.Offered
}

// readUnenforced reads the workloads of all namespaces that declare Dependencies without policies.
func (r *accessReader) readUnenforced(ctx context.Context) error {
	for _, kind := range lower.UnenforcedKinds {
		list, err := r.client.List(ctx, kind, api.ListOptions{LabelSelector: lower.LabelUnenforced})
		if apierrors.IsForbidden(err) {
			continue
		}
		if err != nil {
			return fmt.Errorf("read %s: %w", kind.Resource, err)
		}
		r.objects = append(r.objects, list.Items...)
	}
	return nil
}

// listCallerNamespaces returns the namespaces of the declared and observed peers of some others.
func listCallerNamespaces(objects []object.Object, called []string) []string {
	namespaces := listObservedNamespaces(objects)
	for _, o := range objects {
		if lower.IsPolicy(o) && slices.Contains(called, lower.FindBackendNamespace(o)) {
			namespaces = append(namespaces, o.Namespace())
		}
	}
	return compactNamespaces(namespaces)
}

func (r *accessReader) describeUnreadCallers(namespace string, kinds []api.Kind) (warnings []string) {
	var unread []string
	for _, k := range kinds {
		if k.Namespaced && !r.canList(k, namespace) {
			unread = append(unread, reference.FormatKind(k.Key("", "")))
		}
	}

	if len(unread) > 0 {
		warnings = append(warnings, fmt.Sprintf("you may not list %s in %s, so the callers that these objects name are unknown", display.ListSome(unread), namespace))
	}
	if !r.canList(api.NetworkPolicy, "") {
		warnings = append(warnings, fmt.Sprintf("you may not list other namespaces, so their routes, monitors and Dependencies that lead to %s are unknown", namespace))
	}
	return warnings
}

func describeUnobserved(c access.Coverage) string {
	if len(c.Nodes) == 0 {
		return c.Describe(time.Now()) + ", so callers without a route, monitor or Dependency are cut off unnamed; see 'writ observer install'"
	}
	return c.Describe(time.Now()) + "; a caller that was not seen is cut off unnamed"
}

func buildCallerState(objects map[object.Key]object.Object) cutoff.State {
	s := resolvePolicies(objects, func(object.Key) bool { return true })
	for _, o := range objects {
		s.Connections = append(s.Connections, lower.ListUnenforced(s.State, s.outlook, o)...)
	}
	return cutoff.State{Objects: objects, Policies: s.policies, Outlook: s.outlook, Declared: s.Connections}
}

// describeAbsentCallers warns of the entries of kubernetes.callers that select nothing.
func describeAbsentCallers(c *accessComparison, r *accessReader) (warnings []string) {
	policies := access.NewAdditivePolicies(buildState(c.after), lower.IsPolicy)
	for k := range c.after {
		admissions, _ := policies.ListAdmissions(k)
		for _, a := range admissions {
			audience := lower.FindAudience(c.after[a.Policy])
			namespace, source := a.DescribeSource()
			isNamed := !c.foreign[a.Policy] && (audience == lower.Routers || audience == lower.Callers)
			if isNamed && namespace != "" && r.seesWorkloads(namespace) && len(policies.ListAdmitted(a, namespace)) == 0 {
				warnings = append(warnings, fmt.Sprintf("kubernetes.callers names %s/%s, but no such workload is on the pod network; for one on the host network, give cidrs", namespace, source))
			}
		}
	}

	slices.Sort(warnings)
	return slices.Compact(warnings)
}
