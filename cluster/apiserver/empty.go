package apiserver

import (
	"net/http"
	"slices"

	"github.com/writ-dev/writ/cluster/api"
)

// emptyKinds are unsupported, but kube-scheduler does not start until it has listed them.
// They stay out of discovery, where charts and operators detect optional APIs.
var emptyKinds = []api.Kind{
	{Group: "resource.k8s.io", Version: "v1", Kind: "DeviceClass", Resource: "deviceclasses"},
	{Group: "resource.k8s.io", Version: "v1", Kind: "ResourceClaim", Resource: "resourceclaims", Namespaced: true},
	{Group: "resource.k8s.io", Version: "v1", Kind: "ResourceSlice", Resource: "resourceslices"},
	{Group: "storage.k8s.io", Version: "v1", Kind: "CSIDriver", Resource: "csidrivers"},
	{Group: "storage.k8s.io", Version: "v1", Kind: "CSINode", Resource: "csinodes"},
	{Group: "storage.k8s.io", Version: "v1", Kind: "CSIStorageCapacity", Resource: "csistoragecapacities", Namespaced: true},
	{Group: "storage.k8s.io", Version: "v1", Kind: "VolumeAttachment", Resource: "volumeattachments"},
}

// serveUnstored lists and watches emptyKinds, and rejects all other requests for
// resources that the registry does not serve.
func (s *Server) serveUnstored(w http.ResponseWriter, r *http.Request, c *call) error {
	i := c.info
	found := slices.IndexFunc(emptyKinds, func(k api.Kind) bool {
		return k.Group == i.group && k.Version == i.version && k.Resource == i.resource
	})
	readsCollection := i.verb == "list" || i.verb == "watch"
	if found < 0 || !readsCollection {
		return rejectResource(r, i)
	}

	k := emptyKinds[found]
	if !k.Namespaced && i.namespace != "" {
		return noSuchPath(r)
	}
	if err := acceptable(r); err != nil {
		return err
	}
	return s.verb(w, r, c, k)
}
