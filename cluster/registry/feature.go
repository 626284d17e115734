package registry

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/feature"
)

// ReadFeatures returns the features that the servers and the agents can enforce.
func (r *Registry) ReadFeatures() (*api.FeatureSupport, error) {
	var servers []feature.Server
	if r.o.ListServers != nil {
		servers = r.o.ListServers()
	}

	var nodes []*corev1.Node
	for o := range r.o.Store.View().List(api.Node.Group, api.Node.Kind, "") {
		node, err := api.Decode[corev1.Node](o)
		if err != nil {
			return nil, err
		}
		nodes = append(nodes, node)
	}
	return feature.Summarize(servers, nodes), nil
}

// checkFeatures refuses a write that begins to use a feature which a member lacks. The control
// plane is exempt, because it only derives objects from objects that were accepted.
func (t *tx) checkFeatures(o outcome) (err error) {
	s := t.staged[o.key]
	if t.u.system() || s == nil || !feature.NeedsCheck(s.live, s.next) {
		return nil
	}

	if t.features == nil {
		if t.features, err = t.r.ReadFeatures(); err != nil {
			return err
		}
	}

	problems := feature.Check(t.features, s.live, s.next)
	if len(problems) == 0 {
		return nil
	}
	return invalid(api.Kind{Group: o.key.Group, Kind: o.key.Kind}, o.key.Name, problems)
}
