package apply

import (
	"maps"
	"net/netip"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// PredictEnforced returns a copy of a in which a release's documents are applied with
// kubernetes.dependencies set to enforce. It has the limits of [Precompiled].
func (a *LiveAccess) PredictEnforced(b *render.Bundle, release string) *LiveAccess {
	options := addSettings(lower.Options{Release: a.findPodLabel(b, release)}, b)
	options.Settings.Dependencies = render.DependenciesEnforce
	documents, _ := lower.Predict(b.Documents, options) // what does not compile stays closed

	workloads := map[string]object.Object{} // one of each namespace
	for _, d := range documents {
		if lower.FindRelease(d.Object) != "" {
			workloads[d.Object.Namespace()] = d.Object
		}
	}

	predicted := *a
	predicted.Objects = maps.Clone(a.Objects)
	maps.DeleteFunc(predicted.Objects, func(k object.Key, o object.Object) bool {
		workload, ok := workloads[k.Namespace]
		return ok && lower.IsPolicyOf(o, workload)
	})
	for _, d := range documents {
		predicted.Objects[d.Object.Key()] = d.Object
	}

	s := resolvePolicies(predicted.Objects, func(object.Key) bool { return true })
	predicted.Policies = s.policies
	predicted.Outlook = s.outlook
	predicted.Declared = s.Connections
	return &predicted
}

// findPodLabel returns the label of a release's live pods, which a rename does not change.
func (a *LiveAccess) findPodLabel(b *render.Bundle, release string) string {
	for doc := range documentsOf(b) {
		if label := a.FindPodRelease(doc.Key()); label != "" {
			return label
		}
	}
	return release
}

// FindPodRelease returns the release that a workload's pods are labeled with. It is empty
// unless that release provisions or enforces Dependencies.
func (a *LiveAccess) FindPodRelease(workload object.Key) string {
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
