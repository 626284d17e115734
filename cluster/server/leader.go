package server

import (
	"context"
	"fmt"
	"time"

	"github.com/writ-dev/writ/cluster/controllers"

	"golang.org/x/sync/errgroup"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/internal/agents"
	"github.com/writ-dev/writ/cluster/internal/hold"
	"github.com/writ-dev/writ/cluster/internal/issuance"
	"github.com/writ-dev/writ/cluster/internal/transfer"
	"github.com/writ-dev/writ/cluster/jointoken"
	"github.com/writ-dev/writ/cluster/registry"
)

// prepareTerm creates what must exist before a new leader answers requests.
func (s *Server) prepareTerm(ctx context.Context, p *parts) error {
	reg := p.registry
	if len(p.node.Members()) > 1 {
		reg.ResetTimeIndex()
	}
	system := reg.As(registry.System)
	if err := system.Bootstrap(ctx); err != nil {
		return err
	}
	if err := reg.SetNetworks(ctx, s.o.Networks); err != nil {
		return err
	}
	if err := s.prepareCopiedData(ctx, p); err != nil {
		return err
	}
	if s.localNode != "" { // its agent has been running since an earlier term
		return nil
	}
	if err := s.prepareLocalNode(ctx, system); err != nil {
		return err
	}
	// The local agent has a new key in every run.
	if previous, _ := system.NodeKey(s.localNode); previous != "" {
		if err := system.BindNodeKey(ctx, s.localNode, registry.NodeKeyBinding{Previous: previous}); err != nil {
			return err
		}
	}
	if err := ensureAPIService(ctx, system); err != nil {
		s.o.Logger.Warn("pods cannot reach the API yet", "error", err) // its controller retries
	}
	return nil
}

// runControllers runs the leader's work for one term. Each term has new controllers.
func (s *Server) runControllers(ctx context.Context, p *parts) error {
	system := p.registry.As(registry.System)
	nodes := agents.New(system, p.creds.NodeTLS())
	defer nodes.Close()
	env := controller.Env{Client: system, Logger: s.o.Logger}
	loops, err := newControllers(controllers.Options{Env: env, Usage: nodes.Pods, Access: access.Options{Observe: s.o.Observe}, NodeGracePeriod: s.o.NodeGracePeriod, RootCA: p.creds.Authority().PEM()})
	if err != nil {
		return err
	}
	mover, err := transfer.Volumes{System: system, Agents: nodes}.NewMover(env)
	if err != nil {
		return err
	}
	issuer, err := issuance.New(issuance.Options{Env: env, Authority: s.authority, FindHostOwner: system.FindHostOwner})
	if err != nil {
		return err
	}
	releaser, err := hold.NewClaimReleaser(env, system, nodes.ReadHealth)
	if err != nil {
		return err
	}
	restorer, err := newStorageClassRestorer(env, system)
	if err != nil {
		return err
	}
	loops = append(loops, mover, issuer, releaser, restorer)
	for _, companion := range s.o.Loops {
		c, err := companion(controller.Env{Client: p.registry.As(Companion), Logger: s.o.Logger})
		if err != nil {
			return err
		}
		loops = append(loops, c)
	}
	g, ctx := errgroup.WithContext(ctx)
	for _, c := range loops {
		g.Go(func() error {
			if err := c.Run(ctx); err != nil {
				return fmt.Errorf("controller %s: %w", c.Name(), err)
			}
			return nil
		})
	}
	g.Go(func() error {
		return s.repeatTask(ctx, eventsEvery, "remove old events", func() error { return system.ExpireEvents(ctx) })
	})
	g.Go(func() error {
		return s.repeatTask(ctx, certificatesEvery, "remove expired join tokens", func() error { return jointoken.Prune(ctx, system, time.Now()) })
	})
	return g.Wait()
}

// newControllers returns every loop of a control plane.
func newControllers(o controllers.Options) ([]*controller.Controller, error) {
	loops, err := controllers.New(o)
	if err != nil {
		return nil, err
	}

	own, err := newAPIServiceController(o.Env)
	return append(loops, own), err
}
