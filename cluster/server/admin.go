package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/apiserver"
	"github.com/writ-dev/writ/cluster/internal/membership"
	"github.com/writ-dev/writ/cluster/registry"
)

// newRotateAdminRoute returns the route that revokes all administrator's kubeconfigs.
// The leader replaces its files before it answers, and the others in followAdminRotation.
func (s *Server) newRotateAdminRoute(p *parts) apiserver.Route {
	rotate := func(w http.ResponseWriter, r *http.Request) error {
		if err := p.registry.As(registry.System).RotateAdmin(r.Context()); err != nil {
			return err
		}
		if err := s.replaceAdminKubeconfigs(p); err != nil {
			return fmt.Errorf("the administrator's kubeconfigs are revoked, but the leader has not replaced its own, and keeps trying: %w", err)
		}

		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, "{}\n") // a client that has left needs no answer
		return nil
	}
	return apiserver.Route{Pattern: "POST " + api.PathRotateAdmin, Serve: rotate, AdminOnly: true}
}

// followAdminRotation replaces this server's administrator's kubeconfigs if they are
// revoked. It needs no credential, so root on a server is never locked out.
func (s *Server) followAdminRotation(ctx context.Context, p *parts, member *membership.Member) error {
	p.kubeconfigMu.Lock()
	isCurrent := !p.isAdminStale && p.creds.AdminGeneration() == p.registry.As(registry.System).AdminGeneration()
	p.kubeconfigMu.Unlock()

	// A store that is still replaying its log has an earlier generation.
	if isCurrent || !member.CatchUp(ctx) {
		return nil
	}
	return s.replaceAdminKubeconfigs(p)
}

// replaceAdminKubeconfigs brings the files to the generation in the store.
func (s *Server) replaceAdminKubeconfigs(p *parts) error {
	p.kubeconfigMu.Lock()
	defer p.kubeconfigMu.Unlock()

	generation := p.registry.As(registry.System).AdminGeneration()
	if generation == p.creds.AdminGeneration() && !p.isAdminStale {
		return nil
	}

	err := p.creds.SetAdminGeneration(generation)
	if err == nil {
		err = s.writeRemoteKubeconfig(p.reach)
	}
	p.isAdminStale = err != nil
	return err
}

// renewCertificates renews those that are about to expire, also in the kubeconfigs.
func (s *Server) renewCertificates(p *parts) error {
	p.kubeconfigMu.Lock()
	defer p.kubeconfigMu.Unlock()
	return errors.Join(p.creds.Renew(), s.writeRemoteKubeconfig(p.reach))
}
