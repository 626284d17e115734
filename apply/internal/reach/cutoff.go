package reach

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/apply/internal/change"
	"github.com/writ-dev/writ/apply/internal/cutoff"
	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/apply/internal/state"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

// findCutOffs reads who calls the release's pods, and adds those that lose a connection or may do so.
func (p assessor) findCutOffs(ctx context.Context, r *state.Survey, result *Result) error {
	warnings, err := p.readCallers(ctx, r, p.listCalledNamespaces())
	if err != nil {
		return err
	}

	c := p.buildComparison(r.Objects)

	cutOffs, doubts := cutoff.Find(cutoff.Change{
		Before: buildCallerState(c.before),
		After:  buildCallerState(c.after),
		Hooks:  p.buildHookStates(c),
		IsOwn: func(k object.Key) bool {
			return k.Name != "" && !c.foreign[k] && !(c.before[k].IsZero() && c.after[k].IsZero())
		},
		SeesWorkloads: r.SeesWorkloads,
	})
	result.CutOffs = cutOffs
	result.Warnings.Add(slices.Concat(warnings, doubts, describeAbsentCallers(c, r))...)

	for _, namespace := range listIsolated(c.after, c.before) {
		if err := p.assessIsolation(ctx, c, namespace, len(warnings)+len(doubts) == 0, result); err != nil {
			return err
		}
	}
	return nil
}

// assessIsolation adds the running workloads of a namespace that become isolated, unless all their
// connections are known. isCertain says that the plan has evaluated all that it knows of.
func (p assessor) assessIsolation(ctx context.Context, c *comparison, namespace string, isCertain bool, result *Result) error {
	pods, err := request.ListVisible(ctx, p.Cluster.Client, api.Pod, namespace)
	if err != nil {
		return err
	}

	var running []string
	for k, o := range c.before {
		isolation := lower.FindDefaultPolicy(c.after, c.after[k])
		if k.Namespace != namespace || isolation.IsZero() || !lower.FindDefaultPolicy(c.before, o).IsZero() {
			continue
		}

		isRunning := func(pod object.Object) bool {
			return reference.Node{Value: pod.Tree()}.Text("status.phase") == string(corev1.PodRunning) && lower.Selects(isolation, pod)
		}
		if order.HasReadyPods(o) || (reference.Node{Value: o.Tree()}).Has("status.lastScheduleTime") || slices.ContainsFunc(pods, isRunning) {
			running = append(running, k.Kind+"/"+k.Name)
		}
	}
	if len(running) == 0 {
		return nil
	}

	coverage, err := ReadCoverage(ctx, p.Cluster.Client, namespace, DecodeObservations(slices.Collect(maps.Values(c.before))))
	if err != nil {
		return err
	}
	if len(coverage[0].Nodes) > 0 {
		result.Warnings.Add(coverage[0].Describe(time.Now()) + "; a caller that was not seen is cut off unnamed")
	}
	if !isCertain || !coverage[0].IsComplete() {
		slices.Sort(running)
		result.Isolations = append(result.Isolations, plan.Isolation{Namespace: namespace, Workloads: running})
	}
	return nil
}

// listCalledNamespaces returns those in which the release has a workload that is or will be isolated.
func (p assessor) listCalledNamespaces() []string {
	namespaces := p.listIsolatedNamespaces()
	for _, it := range p.Items {
		if lower.IsDefaultPolicy(it.Live) {
			namespaces = append(namespaces, it.Key.Namespace)
		}
	}
	return manifest.CompactNamespaces(namespaces)
}

// listIsolatedNamespaces returns those in which the release's policies will isolate a workload that exists, or a hook.
func (p assessor) listIsolatedNamespaces() (namespaces []string) {
	enforced := map[string]bool{}
	for _, it := range p.Items {
		if it.Action != plan.Delete && lower.IsDefaultPolicy(it.FindOutcome()) {
			enforced[it.Key.Namespace] = true
		}
	}

	for _, it := range p.Items {
		if enforced[it.Key.Namespace] && !it.Live.IsZero() && it.Action != plan.Delete && access.IsWorkload(it.Live) {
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

// readCallers reads the objects that name callers of some namespaces, and those callers.
// If the plan begins to enforce or changes an Offer, the warnings say what is unknown.
func (p assessor) readCallers(ctx context.Context, r *state.Survey, namespaces []string) (warnings []string, _ error) {
	if len(namespaces) == 0 {
		return nil, nil
	}

	served, err := p.Cluster.Kinds.List(ctx)
	if err != nil {
		return nil, err
	}

	// The other kinds of routes are built in or have CRDs, so they need no second server.
	const aggregatedRoutes = "route.openshift.io"
	if p.Cluster.Kinds.Incomplete != nil && p.Cluster.Kinds.Incomplete.HasGroup(aggregatedRoutes) {
		warnings = append(warnings, aggregatedRoutes+" did not respond, so it is unknown whether the plan cuts off any of its routes")
	}

	seesOthers, err := r.ReadCallers(ctx, namespaces)
	if err != nil {
		return nil, err
	}

	// An Ingress leads only to the Services of its namespace, which may be aliases.
	kinds := slices.DeleteFunc(slices.Clone(served), func(k api.Kind) bool { return !cutoff.NamesCallers(k) })
	for _, k := range kinds {
		isLocal := k.Key("", "") == api.Ingress.Key("", "")
		if err := r.Read(ctx, !isLocal, listAliasNamespaces(r.Objects, namespaces), k); err != nil {
			return nil, err
		}
	}
	kinds = append(kinds, api.NetworkPolicy, api.Service)

	if err := r.Read(ctx, false, namespaces, manifest.SelectKinds(served, api.ObservationKind)...); err != nil {
		return nil, err
	}

	if err := r.ReadEnds(ctx, listCallerNamespaces(r.Objects, namespaces)); err != nil {
		return nil, err
	}

	before, after := p.Overlay(nil)
	isolated := listIsolated(after, before)
	for _, namespace := range namespaces {
		if slices.Contains(isolated, namespace) || slices.ContainsFunc(p.Items, func(it *change.Item) bool { return it.Key.Namespace == namespace && changesOffer(it) }) {
			warnings = append(warnings, describeUnreadCallers(r, namespace, kinds, seesOthers)...)
		}
	}
	return warnings, nil
}

// changesOffer reports whether an item changes or removes what other releases connect to.
func changesOffer(it *change.Item) bool {
	if manifest.HasKind(it.Key, api.Service) && !it.Live.IsZero() {
		offer, _ := lower.FindPublishedOffer(it.Live)
		return offer != nil && (it.Action == plan.Delete || it.ChangesField(".spec"))
	}
	return it.Action.IsWrite() && lower.FindAudience(it.Live) == lower.Offered
}

// listAliasNamespaces returns some namespaces, and those with a Service that is an alias of one of theirs.
func listAliasNamespaces(objects []object.Object, called []string) []string {
	namespaces := slices.Clone(called)
	for _, o := range objects {
		if !api.Service.Is(o) || !bytes.Contains(o.JSON(), []byte(`"externalName"`)) {
			continue
		}
		if target, _ := access.ParseServiceHost(reference.Node{Value: o.Tree()}.Text("spec.externalName")); slices.Contains(called, target.Namespace) {
			namespaces = append(namespaces, o.Namespace())
		}
	}
	return manifest.CompactNamespaces(namespaces)
}

// listCallerNamespaces returns the namespaces of the declared and observed peers of some others.
func listCallerNamespaces(objects []object.Object, called []string) []string {
	namespaces := ListObservedNamespaces(objects)
	for _, o := range objects {
		if lower.IsPolicy(o) && slices.Contains(called, lower.FindBackendNamespace(o)) {
			namespaces = append(namespaces, o.Namespace())
		}
	}
	return manifest.CompactNamespaces(namespaces)
}

func describeUnreadCallers(r *state.Survey, namespace string, kinds []api.Kind, seesOthers bool) (warnings []string) {
	var unread []string
	for _, k := range kinds {
		if k.Namespaced && !r.CanList(k, namespace) {
			unread = append(unread, reference.FormatKind(k.Key("", "")))
		}
	}

	if len(unread) > 0 {
		warnings = append(warnings, fmt.Sprintf("you may not list %s in %s, so the callers that these objects name are unknown", display.ListSome(unread), namespace))
	}
	if !seesOthers {
		warnings = append(warnings, fmt.Sprintf("you may not list other namespaces, so their routes, monitors and Dependencies that lead to %s are unknown", namespace))
	}
	return warnings
}

func buildCallerState(objects map[object.Key]object.Object) cutoff.State {
	s := ResolvePolicies(objects, func(object.Key) bool { return true })
	for _, o := range objects {
		s.Connections = append(s.Connections, lower.ListUnenforced(s.State, s.Outlook, o)...)
	}
	return cutoff.State{Objects: objects, Policies: s.Policies, Outlook: s.Outlook, Declared: s.Connections}
}

// describeAbsentCallers warns of the entries of kubernetes.callers that select nothing.
func describeAbsentCallers(c *comparison, r *state.Survey) (warnings []string) {
	policies := access.NewAdditivePolicies(buildState(c.after), lower.IsPolicy)
	for k := range c.after {
		admissions, _ := policies.ListAdmissions(k)
		for _, a := range admissions {
			audience := lower.FindAudience(c.after[a.Policy])
			namespace, source := a.DescribeSource()
			isNamed := !c.foreign[a.Policy] && (audience == lower.Routers || audience == lower.Callers)
			if isNamed && namespace != "" && r.SeesWorkloads(namespace) && len(policies.ListAdmitted(a, namespace)) == 0 {
				warnings = append(warnings, fmt.Sprintf("kubernetes.callers names %s/%s, but no such workload is on the pod network; for one on the host network, give cidrs", namespace, source))
			}
		}
	}

	slices.Sort(warnings)
	return slices.Compact(warnings)
}

// buildHookStates adds the release's hooks to both sides of a comparison. Their documents
// stand for them, because their objects come and go.
func (p assessor) buildHookStates(c *comparison) (hooks cutoff.Hooks) {
	before := maps.Clone(c.before)
	after := maps.Clone(c.after)
	for _, h := range p.Hooks {
		if access.IsWorkload(h.Object) {
			hooks.Documents = append(hooks.Documents, h.Object)
			before[h.Object.Key()] = h.Object
			after[h.Object.Key()] = h.Object
		}
	}

	if len(hooks.Documents) > 0 {
		hooks.Before = buildCallerState(before)
		hooks.After = buildCallerState(after)
	}
	return hooks
}

// listHookNamespaces returns the namespaces in which hooks may have run before this plan.
func (p assessor) listHookNamespaces() (namespaces []string) {
	isInstalled := slices.ContainsFunc(p.Items, func(it *change.Item) bool { return !it.Live.IsZero() })
	for _, h := range p.Hooks {
		if isInstalled && access.IsWorkload(h.Object) {
			namespaces = append(namespaces, h.Object.Namespace())
		}
	}
	return namespaces
}
