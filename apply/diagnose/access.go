// Package diagnose reads what releases have made of a cluster: who may connect, which objects are
// missing, which claims are unused, and the logs of failing pods. It never writes.
package diagnose

import (
	"cmp"
	"context"
	"maps"
	"net/netip"

	"github.com/writ-dev/writ/apply/internal/desired"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/reach"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/state"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/chartaccess"
)

// LiveAccess is what a Kubernetes cluster allows and has observed, as far as the user may read it.
type LiveAccess struct {
	// Objects has the Namespaces, workloads, Services, policies and Observations that were read.
	Objects map[object.Key]object.Object
	// Policies evaluates all NetworkPolicies, and Outlook resolves Services.
	Policies *access.AdditivePolicies
	Outlook  *access.Outlook
	// Declared are the connections that the generated policies were compiled from. A release
	// that does not enforce its Dependencies has none.
	Declared []access.Connection
	// HasObserver reports whether the cluster serves Observations.
	HasObserver  bool
	Observations []*api.Observation
	// Coverage has an entry for each requested namespace that has pods or Observations.
	Coverage []access.Coverage
	// Caveats name the policies of other kinds, which Policies does not evaluate.
	Caveats []string

	reader *state.Survey
}

// ReadLiveAccess reads a namespace and the peers of its policies and Observations. An empty
// namespace means all. It is no error if the user may not list a kind; see [LiveAccess.CanList].
func ReadLiveAccess(ctx context.Context, c api.Client, namespace string) (*LiveAccess, error) {
	served, err := state.NewKinds(c, nil).List(ctx)
	if err != nil {
		return nil, err
	}

	r := state.NewSurvey(c)
	r.IncludesHooks = true
	namespaces := []string{namespace}
	if err := r.ReadEnds(ctx, namespaces); err != nil {
		return nil, err
	}
	if err := r.Read(ctx, false, namespaces, manifest.SelectKinds(served, api.ObservationKind, lower.CiliumPolicyKind)...); err != nil {
		return nil, err
	}
	peers := listPeerNamespaces(r.Objects)
	if err := r.ReadEnds(ctx, peers); err != nil {
		return nil, err
	}

	a := &LiveAccess{Objects: map[object.Key]object.Object{}, HasObserver: len(manifest.SelectKinds(served, api.ObservationKind)) > 0, reader: r}
	for _, o := range r.Objects {
		a.Objects[o.Key()] = o
	}
	s := reach.ResolvePolicies(a.Objects, func(object.Key) bool { return true })
	a.Policies = s.Policies
	a.Outlook = s.Outlook
	a.Declared = s.Connections
	a.Observations = reach.DecodeObservations(r.Objects)
	a.Caveats = reach.DescribePluginPolicies(ctx, c, served, append(namespaces, peers...))

	a.Coverage, err = reach.ReadCoverage(ctx, c, namespace, a.Observations)
	return a, err
}

// CanList reports whether Objects has all objects of a kind in a namespace. An empty namespace means all.
func (a *LiveAccess) CanList(kind api.Kind, namespace string) bool {
	return a.reader.CanList(kind, namespace)
}

// listPeerNamespaces returns the namespaces that generated policies and Observations name.
func listPeerNamespaces(objects []object.Object) (namespaces []string) {
	for _, o := range objects {
		if lower.IsPolicy(o) {
			namespaces = append(namespaces, lower.FindBackendNamespace(o))
			namespaces = append(namespaces, lower.ListAdmittedNamespaces(o)...)
		}
	}
	return manifest.CompactNamespaces(append(namespaces, reach.ListObservedNamespaces(objects)...))
}

// FindDependencyName returns the name of the Dependency whose consumer a generated policy
// lets connect, or "" for any other object.
func FindDependencyName(policy object.Object) string { return lower.FindDependencyName(policy) }

// FindUnenforcedRelease returns the release whose isolation a policy suspends for a rollout,
// as "namespace/name", or "" for any other object.
func (a *LiveAccess) FindUnenforcedRelease(policy object.Object) string {
	if !lower.IsOpenPolicy(policy) {
		return ""
	}

	for _, isolation := range a.Objects {
		if lower.IsDefaultPolicy(isolation) && isOfSameRelease(isolation, policy) {
			marked, _ := record.ReadMark(isolation) // an object outside its release's namespace has a mark
			return cmp.Or(marked, policy.Namespace()+"/"+lower.FindPolicyRelease(policy))
		}
	}
	return ""
}

func isOfSameRelease(policy, other object.Object) bool {
	return policy.Namespace() == other.Namespace() && lower.FindPolicyRelease(policy) == lower.FindPolicyRelease(other)
}

// ListRolloutPolicies returns those that an apply has left in a release.
func ListRolloutPolicies(r *api.Release) (keys []object.Key) {
	for _, item := range r.Spec.Inventory {
		if k := record.ItemKey(item); lower.IsRolloutPolicyKey(k) {
			keys = append(keys, k)
		}
	}
	return keys
}

// IsCallerPolicy reports whether a policy admits one of kubernetes.callers, or the scrapes of a Monitor.
func IsCallerPolicy(policy object.Object) bool {
	audience := lower.FindAudience(policy)
	return audience == lower.Routers || audience == lower.Callers || audience == lower.Scrapers
}

// OpensPods reports whether a Dependency's policy selects its target's pods, and not addresses.
func OpensPods(policy object.Object) bool { return lower.FindBackendNamespace(policy) != "" }

// PredictEnforced returns a copy of a in which a release's documents are applied with
// kubernetes.dependencies set to enforce. It has the limits of an offline compilation.
func (a *LiveAccess) PredictEnforced(b *render.Bundle, release string) *LiveAccess {
	getLive := func(k object.Key) (object.Object, error) { return a.Objects[k], nil }
	options := desired.AddSettings(lower.Options{Release: release, GetLive: getLive, GetPrevious: getLive, GetService: getLive}, b)
	options.Settings.Dependencies = render.DependenciesEnforce
	b, _ = chartaccess.Add(b)                           // a plan reports its error
	documents, _ := lower.Predict(b.Documents, options) // what does not compile stays closed

	defaults := map[string]object.Object{} // one live policy of each namespace
	for _, d := range documents {
		if isolation := lower.FindDefaultPolicy(a.Objects, a.Objects[d.Object.Key()]); !isolation.IsZero() {
			defaults[isolation.Namespace()] = isolation
		}
	}

	predicted := *a
	predicted.Objects = maps.Clone(a.Objects)
	maps.DeleteFunc(predicted.Objects, func(k object.Key, o object.Object) bool {
		isolation, ok := defaults[k.Namespace]
		return ok && lower.IsPolicy(o) && isOfSameRelease(isolation, o)
	})
	for _, d := range documents {
		predicted.Objects[d.Object.Key()] = d.Object
	}

	s := reach.ResolvePolicies(predicted.Objects, func(object.Key) bool { return true })
	predicted.Policies = s.Policies
	predicted.Outlook = s.Outlook
	predicted.Declared = s.Connections
	return &predicted
}

// FindPodRelease returns the release that isolates a workload or has labeled its pods, or "".
func (a *LiveAccess) FindPodRelease(workload object.Key) string {
	if isolation := lower.FindDefaultPolicy(a.Objects, a.Objects[workload]); !isolation.IsZero() {
		return lower.FindPolicyRelease(isolation)
	}
	return lower.FindRelease(a.Objects[workload])
}

// FindOffer returns the Offer that a Service's release has published, or nil. isEnforced
// reports whether that release is known to enforce Dependencies.
func (a *LiveAccess) FindOffer(service object.Key) (_ *api.Offer, isEnforced bool) {
	o, ok := a.Objects[service]
	if !ok {
		return nil, false
	}
	return lower.FindPublishedOffer(o)
}

// FindCloudIdentity returns the Service and port by which a Dependency names the cloud's
// identity agent at an address.
func FindCloudIdentity(address netip.Addr, port int32) (service object.Key, servicePort int32, ok bool) {
	return lower.FindCloudIdentity(address, port)
}
