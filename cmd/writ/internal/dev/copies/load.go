package copies

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cmd/writ/internal/base/destination"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/isolate"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/subset"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/project"
)

// DefaultLifetime is how long a copy lasts after an apply.
const DefaultLifetime = 7 * 24 * time.Hour

// Request describes a copy of a project's selected environment.
type Request struct {
	Name string
	// Namespace, if set, is an existing namespace in which the copy is a guest.
	Namespace string
	Select    subset.Options
	// Lifetime counts from the apply. Zero means for ever.
	Lifetime time.Duration
	// CreateShared allows creating the classes and CRDs that the cluster lacks.
	CreateShared bool
	// Unpublished is that of isolate.Options.
	Unpublished bool
}

// Copy is a rendered copy and its cluster. Callers close it.
type Copy struct {
	Identity
	Cluster *deploy.Cluster
	Project *project.Project
	// Rendered has the copy's documents.
	Rendered project.Environment
	// Adjust, if set, changes the documents before each plan.
	Adjust func(*render.Bundle) (*render.Bundle, error)

	ui      *terminal.Printer
	request Request
	// label stands for the name, and source is the environment's namespace.
	label, source string
	// sourceRelease is the name of the environment's release.
	sourceRelease string
	derived       *isolate.Copy
	// holderLabels and expected are for the mark. Each plan sets them.
	holderLabels map[string]string
	expected     holdings
}

// Close closes idle connections.
func (c *Copy) Close() { c.Cluster.Close() }

// Published returns the documents with their routes and Service types, even if those are not applied.
func (c *Copy) Published() []render.Document { return c.derived.Published }

// Load builds the images that a copy needs, and renders and validates it. It changes p.
func Load(ctx context.Context, f deploy.Connector, p *project.Project, r Request) (*Copy, error) {
	if p.Part != "" && len(p.Units) > 0 {
		return nil, terminal.UsageError("a copy is made of the whole project; name the project's directory, and select workloads with --only")
	}

	p.IgnorePins = true // a copy is for trying the working tree's code
	if err := p.DiscoverEnvironments(ctx); err != nil {
		return nil, err
	}
	e, err := p.Environment()
	if err != nil {
		return nil, err
	}

	c := &Copy{ui: f.UI, request: r, Project: p}
	c.sourceRelease, _ = p.Release(e)
	c.Identity, c.label = identify(p.File.Name, e.Name, c.sourceRelease, r.Name)
	if r.Namespace != "" {
		c.Identity = c.moveTo(r.Namespace)
	}
	if err := c.checkNamespaceIsUnused(p.File); err != nil {
		return nil, err
	}
	c.source, err = findSourceNamespace(ctx, f, p, e)
	if err != nil {
		return nil, err
	}

	settings := p.File.ResolveCopies(e)
	shared, replaced := divideProviders(e.Providers, settings)
	options := isolate.Options{Name: c.label, Namespace: c.Namespace, Source: c.source, Settings: settings, Providers: shared, Unpublished: r.Unpublished}
	c.redirectProject(p)

	p.Derive = func(b *render.Bundle) (*render.Bundle, error) { return isolate.Gather(b, options) }
	selection, err := subset.Select(ctx, p, r.Select, c.redirectProject)
	if err != nil {
		return nil, err
	}

	p.Derive = func(b *render.Bundle) (*render.Bundle, error) {
		derived, err := isolate.Derive(b, options, selection.Narrow)
		if err != nil {
			return nil, err
		}

		c.derived = derived
		if r.Unpublished {
			derived.Bundle.Pins = nil // the user has named another cluster
		}
		return derived.Bundle, nil
	}
	rendered, cluster, err := f.Load(ctx, p)
	if err != nil {
		return nil, err
	}

	c.Rendered, c.Cluster = *rendered, cluster
	c.ui.Step("copy", "%s, in namespace %s", c.Name, c.Namespace)
	selection.Print(c.ui)
	c.printDifferences(replaced)
	return c, nil
}

func (c *Copy) checkNamespaceIsUnused(file *render.Project) error {
	isUsed := file.Namespace == c.Namespace ||
		slices.ContainsFunc(file.Environments, func(e render.Environment) bool { return e.Namespace == c.Namespace }) ||
		slices.ContainsFunc(file.Units, func(u render.Unit) bool { return u.Namespace == c.Namespace })
	if !isUsed {
		return nil
	}

	hint := "choose another name for the copy"
	if c.IsGuest {
		hint = otherNamespaceHint
	}
	return newError(hint, "the %s would be in namespace %s, which %s names", c.Identity, c.Namespace, render.ProjectFile)
}

// findSourceNamespace returns the namespace that the environment itself is applied to.
func findSourceNamespace(ctx context.Context, f deploy.Connector, p *project.Project, e render.Environment) (string, error) {
	own := cmp.Or(e.Namespace, p.File.Namespace)
	if own != "" && p.Namespace != "" && own != p.Namespace {
		return "", terminal.Usagef("-n is the namespace of the environment to copy, which %s sets to %s; remove -n", render.ProjectFile, own)
	}
	if named := cmp.Or(own, p.Namespace); named != "" {
		return named, nil
	}

	c, err := f.ConnectToEnvironment(e, p.Dir)
	if err != nil {
		return "", err
	}
	defer c.Close()

	release, _ := p.Release(e)
	found, _ := destination.FindNamespace(ctx, c, api.ReleaseKind, c.Namespace, release) // a copy needs no rights there
	return cmp.Or(found, c.Namespace), nil
}

// divideProviders sorts the providers that are existing services by whether copies may use them.
func divideProviders(providers []render.Provider, settings render.Copies) (shared, replaced []render.Provider) {
	for _, p := range providers {
		switch {
		case !p.IsExisting(): // the copy gets an instance of its own
		case settings.Shares("provider/" + p.Name):
			shared = append(shared, p)
		default:
			replaced = append(replaced, p)
		}
	}
	return shared, replaced
}

// redirectProject makes the programs render for the copy's namespace, and without the
// providers that it may not use.
func (c *Copy) redirectProject(p *project.Project) {
	p.Namespace = ""
	p.File.Namespace = c.Namespace
	for i, u := range p.File.Units {
		if u.Namespace == c.source {
			p.File.Units[i].Namespace = c.Namespace
		}
	}

	for i := range p.File.Environments {
		e := &p.File.Environments[i]
		if e.Name != c.Environment {
			continue
		}

		_, replaced := divideProviders(e.Providers, p.File.ResolveCopies(*e))
		e.Namespace = c.Namespace
		e.Providers = slices.DeleteFunc(slices.Clone(e.Providers), func(provider render.Provider) bool {
			return slices.ContainsFunc(replaced, func(other render.Provider) bool { return other.Name == provider.Name })
		})
	}
}

func (c *Copy) printDifferences(replaced []render.Provider) {
	for _, p := range replaced {
		c.ui.Step("note", "the copy gets an instance of its own instead of the provider %s, which copies.share does not list as provider/%[1]s", terminal.Sanitize(p.Name))
	}
	for _, note := range c.derived.Notes {
		c.ui.Step("note", "%s", terminal.Sanitize(note))
	}
	for _, warning := range c.derived.Warnings {
		c.ui.Step("warning", "%s", terminal.Sanitize(warning))
	}
}
