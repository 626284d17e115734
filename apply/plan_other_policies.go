package apply

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

// describeOtherPolicies warns of the policies that may contradict a plan's list of connections.
func (p *planner) describeOtherPolicies(ctx context.Context, c *accessComparison, change accessChange) ([]string, error) {
	if len(change.opened)+len(change.closed)+len(change.rolloutPolicies) == 0 {
		return nil, nil
	}

	served, err := p.kinds.all(ctx)
	if err != nil {
		return nil, err
	}

	warnings := describePluginPolicies(ctx, p.client, served, p.listPolicyEnds())
	if len(warnings) > 0 && slices.ContainsFunc(change.rolloutPolicies, lower.IsOpenPolicy) {
		warnings = append(warnings, "where policies of other kinds isolate the pods, the rollout policies may allow what the other policies deny, until the release is ready")
	}

	if kept := c.listKeptPolicies(change.closed); len(kept) > 0 {
		warnings = append(warnings, fmt.Sprintf("what NetworkPolicy %s allows stays open, even if it is undeclared", display.ListSome(kept)))
	}
	return warnings, nil
}

// listKeptPolicies returns the custom policies with rules for workloads that lose all undeclared access.
func (c *accessComparison) listKeptPolicies(closed []Access) (names []string) {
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

// describePluginPolicies names the policies of such kinds that may apply to some namespaces,
// and the kinds that it cannot list. An empty namespace means all.
func describePluginPolicies(ctx context.Context, c api.Client, served []api.Kind, namespaces []string) (notes []string) {
	r := &accessReader{client: c, listed: map[object.Key]bool{}}

	var unread []string
	for _, k := range served {
		if !isPluginPolicy(k) {
			continue
		}

		// An aggregated API server may be down, which must not stop the apply that repairs it.
		err := r.read(ctx, len(namespaces) > maxScopedLists, namespaces, k)
		if err != nil || slices.ContainsFunc(namespaces, func(namespace string) bool { return !r.canList(k, namespace) }) {
			unread = append(unread, reference.FormatKind(k.Key("", "")))
		}
	}

	var found []string
	for _, o := range r.objects {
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
