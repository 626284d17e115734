package reach

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/internal/change"
	"github.com/writ-dev/writ/apply/internal/cutoff"
	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/state"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/reference"
)

// compareCompiledAccess compares what the policies allow on Kubernetes: the release's generated
// ones, and all others in the namespaces that they connect. liftsIsolation says that rollout
// policies keep its pods open for a while.
func (p assessor) compareCompiledAccess(ctx context.Context, liftsIsolation bool) (result Result, err error) {
	if len(p.ListPolicyEnds()) == 0 || !slices.ContainsFunc(p.Items, mayChangeCallers) {
		return result, nil
	}

	r, err := p.SurveyPolicyEnds(ctx)
	if err != nil {
		return result, err
	}
	c := p.buildComparison(r.Objects)
	result.Opened, result.Closed = c.compareCompiled()
	result.Closed = sortAccesses(append(result.Closed, p.listLateClosures()...))
	result.Warnings = describeUnreadEnds(r, result.Opened)

	others, err := p.describeOtherPolicies(ctx, c, result, liftsIsolation)
	result.Warnings.Add(others...)
	if err != nil || p.RepeatsRevision { // whoever applied the revision has consented
		return result, err
	}

	err = p.findCutOffs(ctx, r, &result)
	c.markUnlabeled(result.Opened, DecodeObservations(r.Objects))
	return result, err
}

func mayChangeCallers(it *change.Item) bool {
	return it.MayChangeAccess() || it.Action != plan.Unchanged && cutoff.NamesCallers(api.Kind{Group: it.Key.Group, Kind: it.Key.Kind})
}

// describeUnreadEnds says which of the opened connections are only known at the release's end.
func describeUnreadEnds(r *state.Survey, opened []plan.Access) (warnings []string) {
	for _, a := range opened {
		provider, _, _ := strings.Cut(a.Target, "/")
		for _, namespace := range []string{a.Namespace, provider} {
			if namespace != "" && r.WasDenied(api.NetworkPolicy, namespace) {
				warnings = append(warnings, fmt.Sprintf("you may not list the NetworkPolicies of %s, so it is unknown whether they allow the new connections", namespace))
			}
		}
	}

	slices.Sort(warnings)
	return slices.Compact(warnings)
}

// listLateClosures returns the namespaces whose enforcement an earlier apply has left unfinished.
func (p assessor) listLateClosures() (closed []plan.Access) {
	isolated := p.listIsolatedNamespaces()
	for _, it := range p.Items {
		if it.Action == plan.Delete && lower.IsOpenPolicy(it.Live) && slices.Contains(isolated, it.Key.Namespace) {
			closed = append(closed, describeUndeclared(it.Key.Namespace, false))
		}
	}
	return closed
}

// describeUnlabeledPods names the workloads whose pods do not get Writ's labels with their template.
func (p assessor) describeUnlabeledPods() (warnings []string) {
	for _, it := range p.Items {
		if it.Action != plan.Update || lower.FindRelease(it.Live) != "" || lower.FindRelease(it.Result) == "" {
			continue
		}

		spec := reference.Node{Value: it.Result.Tree()}.Get("spec")
		isPartitioned := cmp.Or(spec.Text("updateStrategy.rollingUpdate.partition"), "0") != "0"
		isManual := spec.Text("updateStrategy.type") == "OnDelete" || spec.IsTrue("paused") || isPartitioned
		if isManual || manifest.HasKind(it.Key, api.ReplicaSet) || manifest.HasKind(it.Key, api.ReplicationController) {
			warnings = append(warnings, fmt.Sprintf("%s does not replace its pods by itself; until you do, they lack the labels by which policies and Offers admit them", it.Key))
		}
	}
	return warnings
}

// describeOtherPolicies warns of the policies that may contradict a plan's list of connections.
func (p assessor) describeOtherPolicies(ctx context.Context, c *comparison, result Result, liftsIsolation bool) ([]string, error) {
	if len(result.Opened)+len(result.Closed) == 0 && !liftsIsolation {
		return nil, nil
	}

	served, err := p.Cluster.Kinds.List(ctx)
	if err != nil {
		return nil, err
	}

	warnings := DescribePluginPolicies(ctx, p.Cluster.Client, served, p.ListPolicyEnds())
	if len(warnings) > 0 && liftsIsolation {
		warnings = append(warnings, "where policies of other kinds isolate the pods, the rollout policies may allow what the other policies deny, until the release is ready")
	}

	if kept := c.listKeptPolicies(result.Closed); len(kept) > 0 {
		warnings = append(warnings, fmt.Sprintf("what NetworkPolicy %s allows stays open, even if it is undeclared", display.ListSome(kept)))
	}
	return warnings, nil
}

// listKeptPolicies returns the custom policies with rules for workloads that lose all undeclared access.
func (c *comparison) listKeptPolicies(closed []plan.Access) (names []string) {
	isolated := map[string]bool{}
	for _, a := range closed {
		if a == describeUndeclared(a.Namespace, false) {
			isolated[a.Namespace] = true
		}
	}
	if len(isolated) == 0 {
		return nil
	}

	policies := access.NewAdditivePolicies(buildState(c.after), lower.IsPolicy)
	for k, o := range c.after {
		if isolated[k.Namespace] && !c.foreign[k] && access.IsWorkload(o) {
			names = append(names, policies.ListWidening(k)...)
		}
	}

	slices.Sort(names)
	return slices.Compact(names)
}

// isPluginPolicy reports whether a kind filters connections beside Kubernetes' NetworkPolicy.
// Calico's staged policies only log.
func isPluginPolicy(k api.Kind) bool {
	if k.Group == api.NetworkPolicy.Group || strings.HasPrefix(k.Kind, "Staged") {
		return false
	}
	return strings.HasSuffix(k.Kind, api.NetworkPolicy.Kind) || k.Kind == "EgressFirewall"
}

// DescribePluginPolicies names the policies of such kinds that may apply to some namespaces,
// and the kinds that it cannot list. An empty namespace means all.
func DescribePluginPolicies(ctx context.Context, c api.Client, served []api.Kind, namespaces []string) (notes []string) {
	r := state.NewSurvey(c)

	var unread []string
	for _, k := range served {
		if !isPluginPolicy(k) {
			continue
		}

		// An aggregated API server may be down, which must not stop the apply that repairs it.
		err := r.Read(ctx, len(namespaces) > state.MaxScopedLists, namespaces, k)
		if err != nil || slices.ContainsFunc(namespaces, func(namespace string) bool { return !r.CanList(k, namespace) }) {
			unread = append(unread, reference.FormatKind(k.Key("", "")))
		}
	}

	var found []string
	for _, o := range r.Objects {
		isInScope := o.Namespace() == "" || slices.Contains(namespaces, "") || slices.Contains(namespaces, o.Namespace())
		if isInScope && !lower.IsPolicy(o) {
			found = append(found, o.Key().String())
		}
	}

	if len(found) > 0 {
		slices.Sort(found)
		notes = append(notes, "policies of other kinds are not evaluated, and may deny or allow more connections: "+display.ListSome(found))
	}
	if len(unread) > 0 {
		slices.Sort(unread)
		notes = append(notes, display.ListSome(unread)+" could not be listed, so it is unknown whether such policies deny or allow more connections")
	}
	return notes
}
