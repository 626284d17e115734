package order

import (
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/ownership"
)

// BuildUnbound returns the document of a pruned Dependency that old pods keep. It lacks what new
// pods would act on.
func BuildUnbound(live object.Object) (object.Object, error) {
	doc, err := ownership.ExtractApplied(api.DependencyKind, live, api.ManagerApply)
	if err != nil {
		return live, err
	}

	Unbind(doc)
	return object.FromTree(doc)
}

// CarriesRequests reports whether o, which may be zero, is a Service or a rule about connections.
func CarriesRequests(o object.Object) bool {
	return IsRule(o) || api.Service.Is(o) || api.OfferKind.Is(o) || api.NetworkPolicy.Is(o)
}
