// Package suggest runs 'writ suggest': it reads a cluster of either type and a project, and
// prints the missing declarations or writes them to the source. It also narrows wide declarations
// to the traffic that they have carried.
//
// It writes an edit only if rendering all environments with it shows that the intended
// documents change, that no others do, and that no check begins to fail.
package suggest

import (
	"cmp"
	"context"
	"path/filepath"

	"github.com/writ-dev/writ/cmd/writ/internal/deploy"
	"github.com/writ-dev/writ/cmd/writ/internal/view/inspect"
	"github.com/writ-dev/writ/cmd/writ/internal/view/undeclared"
	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/project"
)

// Options configure Run.
type Options struct {
	Connector deploy.Connector
	Config    project.Config
	// HasProject says that the user has selected the project. Otherwise it is read only for
	// Kubernetes or for Write, and for Kubernetes only if it has a writ.yaml.
	HasProject bool
	// Namespace is empty for all.
	Namespace string
	// Output is "json" or an undeclared.Language.
	Output string
	Write  bool
	// Narrow reduces the declarations on any port or any public host, instead of adding others.
	Narrow bool
}

// session is a connection, and the project if there is one.
type session struct {
	Options
	cluster      *deploy.Cluster
	isKubernetes bool
	project      *project.Project
	environment  render.Environment
	// bundle is the selected environment of project.
	bundle *render.Bundle
}

// Run prints or writes the suggestions.
func Run(ctx context.Context, o Options) error {
	s := &session{Options: o}
	defer s.close()
	if err := s.open(ctx); err != nil {
		return err
	}

	source, err := s.loadProject(ctx)
	if err != nil {
		return err
	}

	if o.Narrow {
		return s.narrow(ctx)
	}
	s.mentionNarrowing(ctx)

	var report *undeclared.Report
	if s.isKubernetes {
		scope := undeclared.Scope{Namespace: o.Namespace, Fallback: s.cluster.Namespace, Project: source}
		report, err = undeclared.SuggestFromObservations(ctx, s.cluster.Direct, scope)
	} else {
		report, err = undeclared.SuggestFromEvents(ctx, s.cluster.Direct, o.Namespace, source)
	}
	if err != nil {
		return err
	}

	if o.Write {
		return s.write(ctx, report)
	}
	return report.Print(o.Connector.UI, o.Output)
}

func (s *session) open(ctx context.Context) (err error) {
	if !s.HasProject && !s.Write && !s.Narrow {
		if err := s.connect(ctx, ""); err != nil {
			return err
		}
		if _, isInProject := project.FindEnclosing(s.Config.Path); !isInProject || !s.isKubernetes {
			return nil
		}
		s.close() // the environment may name another context
	}

	if s.project, err = project.Open(s.Config); err != nil {
		return err
	}
	if err := s.project.DiscoverEnvironments(ctx); err != nil {
		return err
	}
	if s.environment, err = s.project.Environment(); err != nil {
		return err
	}
	return s.connect(ctx, s.project.Dir)
}

func (s *session) connect(ctx context.Context, dir string) (err error) {
	if s.cluster, err = s.Connector.ConnectToEnvironment(s.environment, dir); err != nil {
		return err
	}

	isWrit, err := inspect.IsWritServer(ctx, s.cluster.Direct)
	s.isKubernetes = !isWrit
	return err
}

func (s *session) close() {
	if s.cluster != nil {
		s.cluster.Close()
	}
}

// loadProject returns nil if there is no project.
func (s *session) loadProject(ctx context.Context) (*undeclared.Project, error) {
	if s.project == nil {
		return nil, nil
	}

	s.Config.FallbackNamespace = cmp.Or(s.Namespace, s.cluster.Namespace)
	s.project.FallbackNamespace = s.Config.FallbackNamespace
	s.project.Mode = project.SkipChecks
	result, err := s.project.Load(ctx)
	if err != nil {
		return nil, err
	}

	section := s.project.File.Kubernetes
	if len(s.findSection()) > 1 {
		section = s.environment.Kubernetes
	}
	s.bundle = result.Environments[0].Bundle
	release, _ := s.project.Release(s.environment)
	return undeclared.NewProject(s.bundle, release, section, locate.From(s.project.Root)), nil
}

// findSection returns the path in writ.yaml of the settings to extend. Callers and addresses
// are those of one cluster, so they go to the environment if there is one.
func (s *session) findSection() []string {
	if s.environment.Name == "" || filepath.Base(s.environment.Pos.File) != render.ProjectFile {
		return []string{"kubernetes"}
	}
	return []string{"environments", s.environment.Name, "kubernetes"}
}
