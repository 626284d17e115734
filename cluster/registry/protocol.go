package registry

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
)

// ReadProtocol returns the protocol levels of the servers and the agents.
func (c *Client) ReadProtocol(context.Context) (*api.ProtocolReport, error) {
	report := c.r.reportServers()
	for o := range c.r.o.Store.View().List(api.Node.Group, api.Node.Kind, "") {
		node, err := api.Decode[corev1.Node](o)
		if err != nil {
			return nil, err
		}
		report.Nodes[node.Name] = api.ReadAgentProtocol(node)
	}
	return report, nil
}

func (r *Registry) reportServers() *api.ProtocolReport {
	if r.o.ListServers == nil {
		return api.NewProtocolReport(nil)
	}
	return api.NewProtocolReport(r.o.ListServers())
}

// checkProtocol refuses the reports of an agent that is too far behind, and what a server of
// the previous level would not enforce if it became the leader.
func (t *tx) checkProtocol(o outcome) (err error) {
	s := t.staged[o.key]
	switch {
	case s == nil || s.next.IsZero():
	case api.Node.Is(s.next) && slices.Contains(t.u.Groups, "system:nodes"):
		if node, decodeErr := api.Decode[corev1.Node](s.next); decodeErr == nil {
			err = api.CheckMember("the agent of node "+node.Name, api.ReadAgentProtocol(node))
		}
	case api.SourceKind.Is(s.next) && s.live.IsZero(): // it would not confine the Source
		err = t.r.reportServers().Check()
	}

	if err != nil {
		return apierrors.NewBadRequest(err.Error())
	}
	return nil
}
