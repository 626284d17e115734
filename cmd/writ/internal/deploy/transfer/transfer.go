// Package transfer implements writ dump and writ load, and starts the client for writ exec.
// The tools of an instance's class run in a temporary pod, and the data is streamed through exec.
package transfer

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/guest"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy"
	"github.com/writ-dev/writ/internal/sleep"
	"github.com/writ-dev/writ/render/project"
)

const (
	// A new pod's network rules and login take some seconds, and a kubelet's refresh over a minute.
	loginPatience    = 30 * time.Second
	newLoginPatience = 150 * time.Second
	cleanupTimeout   = time.Minute

	verbExec = "exec"
)

// Options are the command line of writ dump or writ load.
type Options struct {
	// Instance is [NAMESPACE/]NAME.
	Instance string
	// File is "-" for standard input or output.
	File string
	// Image replaces the image of the tools.
	Image string
	// Timeout bounds the time until the tools have logged in.
	Timeout time.Duration
}

// Site is the environment, or the copy of one, that has the instance.
type Site struct {
	Project  *project.Project
	Rendered *project.Environment
	Cluster  *deploy.Cluster
	// CopyNamespace, if set, takes the place of all the namespaces that the programs name.
	CopyNamespace string
}

// Result describes a complete dump or load.
type Result struct {
	Namespace string `json:"namespace"`
	Instance  string `json:"instance"`
	Server    string `json:"server"`
	Image     string `json:"image"`
	File      string `json:"file"`
	// Bytes is the size of the uncompressed stream.
	Bytes int64 `json:"bytes"`
	// Omitted counts the statements and clauses that a load has left out.
	Omitted map[string]int `json:"omitted,omitempty"`
}

// session is one run of the tools.
type session struct {
	*instance
	ui      *terminal.Printer
	cluster *deploy.Cluster
	guest   *guest.Guest
	// otherProvider is the server that the cluster has for the instance, if the project names another.
	otherProvider string
	pod           string
	result        Result
}

// prepareSession changes nothing in the cluster. verb is "dump", "load" or verbExec.
func prepareSession(ctx context.Context, ui *terminal.Printer, site Site, verb string, o Options) (*session, error) {
	p, e, c := site.Project, site.Rendered, site.Cluster
	if err := c.DetectTarget(ctx); err != nil {
		return nil, err
	}

	found, err := resolveInstance(ctx, site, o.Instance, "writ-"+verb+"-"+strings.ToLower(rand.Text()[:8]))
	if err != nil {
		return nil, p.Locate(err)
	}
	if err := found.requireTools(verb); err != nil {
		return nil, err
	}

	image := cmp.Or(o.Image, found.image)
	if image == "" {
		return nil, fmt.Errorf("the image of instance %s is unknown; run 'writ apply' first, or name the tools' image with --image", o.Instance)
	}

	release, _ := p.Release(e.Spec)
	g, err := guest.Prepare(ctx, c.Direct, guest.Options{
		Bundle: e.Bundle, Release: release, IsKubernetes: c.IsKubernetes(), Dependency: found.dependency, Pod: buildPod(image, found.tools),
	})
	if err != nil {
		return nil, p.Locate(err)
	}

	s := &session{instance: found, ui: ui, cluster: c, guest: g}
	s.result = Result{Namespace: found.declared.Namespace, Instance: found.declared.Name, Server: g.DescribeProvider(), Image: image, File: o.File}
	s.otherProvider, err = g.FindOtherProvider(ctx, found.declared.Name, found.consumers)
	return s, err
}

// requireSameProvider refuses to choose between the server of the cluster and that of the project.
func (s *session) requireSameProvider(verb string) error {
	if s.otherProvider == "" {
		return nil
	}
	return fmt.Errorf("for instance %s, the cluster uses %s, but the project names %s; "+
		"to %[4]s the first, undo the change of provider in the project; to %[4]s the second, apply it", s.result.Instance, s.otherProvider, s.result.Server, verb)
}

// start returns when the tools can log in.
func (s *session) start(ctx context.Context, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	s.ui.Step("using", "%s, from namespace %s of %s, with the tools of %s", s.result.Server, s.result.Namespace, s.cluster, s.result.Image)
	err := s.guest.Start(ctx)
	if err != nil {
		return err
	}

	s.pod, err = s.guest.AwaitPod(ctx, func(obstacle string) { s.ui.Step("waiting", "%s", terminal.Sanitize(obstacle)) })
	if errors.Is(err, guest.ErrImage) {
		return fmt.Errorf("%w; choose another with --image", err)
	}
	if err != nil || len(s.tools.Check) == 0 {
		return err
	}
	return s.awaitLogin(ctx)
}

func (s *session) awaitLogin(ctx context.Context) error {
	patience := loginPatience
	if s.dependency.Spec.Target.Provisions() {
		patience = newLoginPatience // the server may still be starting
	}
	if s.guest.HasNewLogin() {
		s.ui.Step("waiting", "for the server to accept temporary credentials")
	}

	var failure error
	for began := time.Now(); ; {
		var server tail
		_, err := s.runCommand(ctx, s.tools.Check, nil, &server)
		if err == nil {
			s.result.Server = cmp.Or(server.String(), s.result.Server)
			s.ui.Step("server", "%s", s.result.Server)
			return nil
		}

		if failure == nil || ctx.Err() == nil {
			failure = err
		}
		if apierrors.IsForbidden(err) || time.Since(began) > patience || !sleep.For(ctx, 50*time.Millisecond+time.Since(began)/10) {
			return fmt.Errorf("log in to %s: %w", s.result.Server, failure)
		}
	}
}

// close also works after an interruption.
func (s *session) close(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()

	if err := s.guest.Close(ctx); err != nil {
		s.ui.Warnf("the tools' objects stay for some minutes, or until the next dump, load or exec: %v", err)
	}
}
