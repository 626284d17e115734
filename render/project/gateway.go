package project

import (
	"cmp"
	"slices"

	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
)

// findGateway returns the zero Gateway unless an environment is rendered for Kubernetes.
func (p *Project) findGateway(e render.Environment) render.Gateway {
	if p.findTarget(e) != check.Kubernetes {
		return render.Gateway{}
	}
	return p.readGateway(e)
}

func (p *Project) readGateway(e render.Environment) render.Gateway {
	return cmp.Or(p.File.Kubernetes.Override(e.Kubernetes), new(render.Kubernetes)).Gateway
}

// findTarget returns the type of cluster that an environment is rendered for. It is the type that
// the documents are validated for, if there is one.
func (p *Project) findTarget(e render.Environment) check.Target {
	switch {
	case p.targetOf != nil:
		target, _ := p.targetOf(e) // the report has the error
		return target
	case p.Check.Anywhere:
		return cmp.Or(p.RenderFor, p.Check.Target, check.Target(e.Target))
	}
	return p.Check.Target
}

// namesGateway reports whether any environment has a Gateway.
func (p *Project) namesGateway() bool {
	hasGateway := func(e render.Environment) bool { return p.readGateway(e) != render.Gateway{} }
	return hasGateway(render.Environment{}) || slices.ContainsFunc(p.File.Environments, hasGateway)
}
