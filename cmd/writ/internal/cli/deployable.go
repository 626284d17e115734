package cli

import (
	"cmp"
	"context"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cmd/writ/internal/destination"
	"github.com/writ-dev/writ/render"
)

// renderForCluster renders and validates one environment of the project at path,
// and finds its cluster, which the caller closes. saved may be nil; otherwise
// the documents are rendered for that plan's namespace.
func (a *app) renderForCluster(ctx context.Context, path string, s *sourceFlags, on targetFlags, saved *apply.Plan) (*render.Bundle, *target, error) {
	if err := s.open(path); err != nil {
		return nil, nil, err
	}
	e, err := s.singleEnvironment()
	if err != nil {
		return nil, nil, err
	}
	request, err := a.clusterRequest(on, e, s.dir)
	if err != nil {
		return nil, nil, err
	}
	s.target, s.classify = request.Target, true
	if err := a.buildImages(ctx, s); err != nil {
		return nil, nil, err
	}
	// Tanka's pins are known only after rendering, and rendering needs the
	// namespace. Start with the likely one, and render again if it was wrong.
	unnamed := cmp.Or(e.Namespace, s.project.Namespace) == ""
	if unnamed && saved != nil {
		s.setFallbackNamespace(saved.Namespace)
	} else if likely, _, err := destination.Connect(request); unnamed && err == nil {
		s.setFallbackNamespace(likely.Namespace)
	}
	all, err := a.renderEnvironments(ctx, s)
	if err != nil {
		return nil, nil, err
	}
	for _, pin := range all[0].Pins {
		pin.Pos = relocator(s.root)(pin.Pos)
		request.Pins = append(request.Pins, pin)
	}
	c, err := a.openTarget(request)
	if err != nil { // invalid documents are reported without a cluster too
		if invalid := a.validateByRules(ctx, s, all); invalid != nil {
			err = invalid
		}
		return nil, nil, err
	}
	if unnamed && saved == nil {
		all, err = a.renderInReleaseNamespace(ctx, s, c, all)
	}
	if err == nil {
		err = a.validateByRules(ctx, s, all)
	}
	if err != nil {
		c.Close()
		return nil, nil, err
	}
	return all[0].Bundle, c, nil
}

// renderInReleaseNamespace returns all, rendered again if the release is in
// another namespace than was assumed.
func (a *app) renderInReleaseNamespace(ctx context.Context, s *sourceFlags, c *target, all []rendered) ([]rendered, error) {
	name, assumed := s.release(s.environment())
	namespace, err := a.findNamespace(ctx, c, api.ReleaseKind, name)
	if err != nil || namespace == assumed {
		return all, err
	}
	s.setFallbackNamespace(namespace)
	return a.renderEnvironments(ctx, s)
}

func (s *sourceFlags) setFallbackNamespace(namespace string) {
	if namespace == "default" {
		namespace = "" // the same documents and digest as without a cluster
	}
	s.fallbackNamespace = namespace
}
