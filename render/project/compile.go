package project

import (
	"context"
	"os"
	"slices"
	"sync"

	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/lint"
)

// dependencyCompiler compiles the environments of one check for Kubernetes.
type dependencyCompiler struct {
	project *Project
	compile func(*render.Bundle, string) diag.List
	// loadWhole renders all units, at most once.
	loadWhole func() (*Result, error)
}

func (p *Project) newDependencyCompiler(ctx context.Context, compile func(*render.Bundle, string) diag.List) dependencyCompiler {
	loadWhole := sync.OnceValues(func() (*Result, error) {
		defer func(saved Config) { p.Config = saved }(p.Config)
		p.Units = nil
		p.Mode = SkipChecks
		p.OnError = nil
		p.RawErrors = true

		return p.Load(ctx)
	})
	return dependencyCompiler{project: p, compile: compile, loadWhole: loadWhole}
}

// findErrors returns the errors of compiling an environment. If only some units are
// selected, the others may have what these lack. So an error then counts only if the
// whole environment has one for that object, or does not render.
func (c dependencyCompiler) findErrors(e Environment) diag.List {
	release, _ := c.project.Release(e.Spec)
	partial := c.compile(e.DropUnknown().Bundle, release)
	if len(partial) == 0 || len(c.project.Units) == 0 {
		return partial
	}

	whole, err := c.loadWhole()
	if err != nil {
		return append(partial, diag.From(err)...)
	}

	i := slices.IndexFunc(whole.Environments, func(other Environment) bool { return other.Spec.Name == e.Spec.Name })
	if i < 0 {
		return partial
	}

	return slices.DeleteFunc(c.compile(whole.Environments[i].DropUnknown().Bundle, release), func(d diag.Diagnostic) bool {
		return !slices.ContainsFunc(partial, func(own diag.Diagnostic) bool { return own.Object == d.Object })
	})
}

// findBlocked returns the addresses that a whole environment has no Dependency for.
func (p *Project) findBlocked(e Environment) diag.List {
	if len(p.Units) > 0 || len(p.files) > 0 {
		return nil // the other programs may have it
	}
	return p.dropIgnored(lint.FindBlocked(os.DirFS(p.Root), p.File, e.Spec.Name, e.Bundle))
}
