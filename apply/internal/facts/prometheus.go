package facts

import (
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/apply/internal/promoperator"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// CompareMonitor is promoperator.Compare for the cluster's servers. unread says why there may
// be more servers. A user who may not list all namespaces searches preferred, where Prometheus
// is expected, and home.
func (s *Set) CompareMonitor(k object.Key, own labels.Set, preferred, home string) (_ []promoperator.Selection, unread []string) {
	var servers []*promoperator.Server
	for _, kind := range promoperator.ListServerKinds(k) {
		scope := object.Key{Group: promoperator.Group, Kind: kind}
		live := s.listServers(scope, slices.Compact([]string{preferred, home}))
		if !live.IsKnown() {
			unread = append(unread, live.Unknown)
		}

		for _, o := range s.addOutcomes(live.Value, scope) {
			if server, err := promoperator.ParseServer(o); err != nil {
				unread = append(unread, err.Error())
			} else {
				servers = append(servers, server)
			}
		}
	}

	monitor := promoperator.Monitor{Key: k, Labels: own}
	if namespace := s.ReadNamespace(k.Namespace, object.Object{}); namespace.IsKnown() {
		monitor.NamespaceLabels = namespace.Value.Labels
	}
	return promoperator.Compare(servers, monitor, preferred), unread
}

func (s *Set) listServers(scope object.Key, namespaces []string) Fact[[]object.Object] {
	kind := s.findKind(scope)
	if kind.Value.Kind == "" {
		return Fact[[]object.Object]{Unknown: kind.Unknown}
	}

	all := s.listLive(kind.Value, api.ListOptions{})
	if all.err == nil {
		return Fact[[]object.Object]{Value: all.items}
	}
	if !apierrors.IsForbidden(all.err) {
		// Broken monitoring must not keep a fix from being applied.
		return Fact[[]object.Object]{Unknown: fmt.Sprintf("%s cannot be listed (%v)", kind.Value.Resource, all.err)}
	}

	visible := Fact[[]object.Object]{Unknown: fmt.Sprintf("this user may not list %s in all namespaces", kind.Value.Resource)}
	for _, namespace := range namespaces {
		visible.Value = append(visible.Value, s.List(kind.Value, namespace).Value...)
	}
	return visible
}

// HasPodLabels reports whether a server's pods are known to have labels.
func (s *Set) HasPodLabels(server *promoperator.Server, wanted labels.Set) bool {
	predicted := server.GetPodLabels()
	if labels.SelectorFromSet(wanted).Matches(predicted) {
		return true
	}
	if labels.Conflicts(wanted, predicted) {
		return false
	}

	// Only the running pods show what the operator's flags and webhooks add.
	selector := labels.Merge(wanted, server.GetPodSelector())
	return len(s.listLive(api.Pod, api.ListOptions{Namespace: server.Key.Namespace, LabelSelector: selector.String()}).items) > 0
}
