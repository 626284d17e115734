// Package execute implements writ exec. It runs a command with the identity of a workload: in one
// of its pods, in a new pod, or on this machine. For an instance, it opens the class's client.
//
// It acts only with the user's own rights, and writes no credential to a file system.
package execute

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy/transfer"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/copies"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/devloop"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/site"
	"github.com/writ-dev/writ/cmd/writ/internal/view/inspect"
	"github.com/writ-dev/writ/render/project"
)

// Options are the command line of writ exec.
type Options struct {
	// Target is NAME or KIND/NAME.
	Target    string
	Namespace string
	Container string
	// Command is empty for a shell, or for the client of an instance.
	Command []string
	// New runs the command in a new pod, and Local on this machine.
	New, Local bool
	NoTTY      bool
	// Image replaces the image of an instance's client.
	Image string
	// Copy names a copy of the environment, or is nil.
	Copy *copies.Request
	// Timeout bounds the wait for a pod.
	Timeout time.Duration
	// OpenProject opens the project in a directory, with the inputs of the flags.
	OpenProject func(dir string) (*project.Project, error)
}

// session is one run of the command.
type session struct {
	Options
	ui        *terminal.Printer
	connector deploy.Connector
	cluster   *deploy.Cluster
	// home is the namespace of the release, as far as the flags and the context tell.
	home             string
	isNamespaceNamed bool
	// site is nil until the project has been rendered.
	site *transfer.Site
}

// Run runs the command. If that ends with a code other than zero, Run returns a [terminal.ExitError].
func Run(ctx context.Context, f deploy.Connector, o Options) error {
	ctx, stop := devloop.CancelOnHangup(ctx)
	defer stop()

	s := &session{Options: o, ui: f.UI, connector: f, isNamespaceNamed: o.Namespace != "" || o.Copy != nil}
	defer s.close()
	if err := s.connect(ctx); err != nil {
		return err
	}

	workload, err := s.findWorkload(ctx)
	if s.mayBeInstance(workload, err) {
		if isDone, err := s.tryInstance(ctx, workload); isDone {
			return err
		}
	}

	switch {
	case err != nil:
		return err
	case s.Image != "":
		return terminal.Usagef("--image is for the client of an instance, but %s is a workload", s.Target)
	case s.Local:
		return s.runLocally(ctx, workload)
	case s.New:
		return s.runInNewPod(ctx, workload)
	}
	return s.runInRunningPod(ctx, workload)
}

func (s *session) connect(ctx context.Context) (err error) {
	if s.Copy == nil {
		s.cluster, s.home, err = s.connector.ConnectToObjects(ctx, &s.Namespace)
		if err != nil {
			return err
		}
		return s.cluster.DetectTarget(ctx)
	}

	p, err := s.openProject()
	if err != nil {
		return fmt.Errorf("--copy needs the project: %w", err)
	}
	opened, err := site.OpenCopy(ctx, s.connector, p, *s.Copy)
	if err != nil {
		return err
	}

	s.site = &opened
	s.cluster = opened.Cluster
	s.Namespace = opened.CopyNamespace
	return s.cluster.DetectTarget(ctx)
}

func (s *session) close() {
	if s.cluster != nil {
		s.cluster.Close()
	}
	if s.site != nil {
		s.site.Cluster.Close()
	}
}

func (s *session) openProject() (*project.Project, error) {
	dir, _ := project.FindEnclosing(".")
	return s.OpenProject(dir)
}

// loadSite renders the project, which only instances and the Dependencies on Kubernetes need.
func (s *session) loadSite(ctx context.Context) (*transfer.Site, error) {
	if s.site != nil {
		return s.site, nil
	}

	p, err := s.openProject()
	if err != nil {
		return nil, err
	}
	opened, err := site.OpenRunning(ctx, s.connector, p, s.cluster, s.home, s.isNamespaceNamed)
	if err != nil {
		return nil, err
	}

	s.site = &opened
	return s.site, nil
}

// mayBeInstance reports whether the target can name an instance, given the result of findWorkload.
func (s *session) mayBeInstance(workload object.Object, err error) bool {
	if strings.Contains(s.Target, "/") {
		return false
	}
	if err == nil {
		return isOfInstance(workload)
	}

	_, isInProject := project.FindEnclosing(".") // an instance may have no workload, if a provider serves it
	return isInProject && errors.Is(err, inspect.ErrUnknownName)
}
