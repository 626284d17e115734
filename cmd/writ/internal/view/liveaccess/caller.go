package liveaccess

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/apply/diagnose"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
)

// HasCallers reports whether a release of Namespace admits a source that has no Dependency.
func (s *State) HasCallers() bool {
	for key, o := range s.Objects {
		if s.isInScope(key.Namespace) && diagnose.IsCallerPolicy(o) {
			return true
		}
	}
	return false
}

// FindCallerPolicy returns the "namespace/name" of the policy by which a provider declares
// the consumer of c as a caller of its backend's port, or "".
func (s *State) FindCallerPolicy(c access.Connection) string {
	admissions, _ := s.Policies.ListAdmissions(c.Backend)
	for _, a := range admissions {
		isCandidate := c.EndPort <= c.TargetPort && a.HasPort(c.TargetPort, c.Protocol) && diagnose.IsCallerPolicy(s.Objects[a.Policy])
		if isCandidate && slices.Contains(s.Policies.ListAdmitted(a, c.Namespace), c.FindConsumer()) {
			return a.Policy.Namespace + "/" + a.Policy.Name
		}
	}
	return ""
}

// FindRecordCallerPolicy is FindCallerPolicy for an outgoing record.
func (s *State) FindRecordCallerPolicy(r Record) string {
	for _, c := range s.listEndpoints(r) {
		c.Namespace = r.Namespace
		c.Consumer = r.FormatWorkload()
		if policy := s.FindCallerPolicy(c); policy != "" {
			return policy
		}
	}
	return ""
}

// listEndpoints returns the workloads and pod ports that an outgoing record leads to.
func (s *State) listEndpoints(r Record) []access.Connection {
	if r.Peer.Service == "" {
		backend := access.FindWorkloadKey(r.Peer.Namespace, r.Peer.Workload)
		return []access.Connection{{Backend: backend, TargetPort: r.Port, Protocol: string(r.Protocol)}}
	}

	service := s.findService(api.Service.Key(r.Peer.Namespace, r.Peer.Service))
	if service == nil {
		return nil
	}
	isOther := func(p corev1.ServicePort) bool { return p.Port != r.Port || p.Protocol != r.Protocol }
	return s.Outlook.ListEndpoints(service, slices.DeleteFunc(slices.Clone(service.Spec.Ports), isOther))
}
