package lower

import (
	"encoding/json"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// FindCloudIdentity returns the Service and port that declare the identity agent at an address.
func FindCloudIdentity(address netip.Addr, port int32) (service object.Key, servicePort int32, ok bool) {
	for name, agent := range cloudIdentities {
		hasAddress := slices.ContainsFunc(agent.CIDRs, func(p netip.Prefix) bool { return p.Contains(address) })
		i := slices.IndexFunc(agent.Ports, func(p render.ForeignPort) bool { return p.Target == strconv.Itoa(int(port)) })
		if !hasAddress || i < 0 {
			continue
		}

		namespace, name, _ := strings.Cut(name, "/")
		number, _ := strconv.Atoi(agent.Ports[i].Port) // they are constants
		return api.Service.Key(namespace, name), int32(number), true
	}
	return object.Key{}, 0, false
}

// FindPublishedOffer returns the Offer that a live Service carries, or nil. isEnforced
// reports whether its release enforces Dependencies.
func FindPublishedOffer(service object.Object) (_ *api.Offer, isEnforced bool) {
	annotations := service.Meta().Annotations
	text := annotations[annotationOffer]
	offer := &api.Offer{Namespace: service.Namespace(), Name: service.Name(), Annotations: annotations}
	if text == noOffer || json.Unmarshal([]byte(text), &offer.Spec) != nil {
		return nil, text != ""
	}
	return offer, true
}

// IsPolicyOf reports whether a generated policy belongs to the release of a labeled workload.
func IsPolicyOf(policy, workload object.Object) bool {
	return IsPolicy(policy) && policy.Namespace() == workload.Namespace() && policy.Meta().Labels[labelRelease] == FindRelease(workload)
}
