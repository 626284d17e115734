package execute

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy/transfer"
	"github.com/writ-dev/writ/cmd/writ/internal/view/inspect"
	"github.com/writ-dev/writ/render/project"
)

// isOfInstance reports whether a Blueprint has made a workload, on either target.
func isOfInstance(workload object.Object) bool {
	m := workload.Meta()
	return m.Annotations[api.AnnotationInstance] != "" || m.Labels["app.kubernetes.io/managed-by"] == api.ManagerProvisioner
}

// tryInstance runs the client of the instance that the target names. It returns false if the
// target is to be treated as a workload. server is the workload of that name, or zero.
func (s *session) tryInstance(ctx context.Context, server object.Object) (isDone bool, _ error) {
	site, err := s.loadSite(ctx)
	if err != nil && server.IsZero() {
		if _, isInProject := project.FindEnclosing("."); isInProject {
			s.ui.Step("warning", "it is unknown whether %s is an instance, because the project cannot be loaded: %v", s.Target, err)
		}
		return false, nil // the caller lists the workloads
	}
	if err != nil {
		return true, fmt.Errorf("the client of instance %s needs the project; to enter the server's own pod, name %s: %w", s.Target, inspect.FormatWorkload(server.Key()), err)
	}

	isDeclared, err := site.HasInstance(s.Target)
	if err != nil {
		return true, err
	}
	if !isDeclared {
		if !server.IsZero() {
			s.ui.Step("note", "the project does not declare the instance %s, so the command runs in the pod of its server", s.Target)
		}
		return false, nil
	}
	if s.Local || s.Container != "" {
		return true, terminal.Usagef("%s is an instance, for which --local and --container have no meaning; name a workload that uses it", s.Target)
	}

	o := transfer.Options{Instance: s.Namespace + "/" + s.Target, Image: s.Image, Timeout: s.Timeout}
	err = transfer.UseClient(ctx, s.ui, *site, o, func(c transfer.Client) error {
		return s.runInContainer(ctx, c.Pod, c.Container, slices.Concat(c.Command, s.Command))
	})

	if errors.Is(err, transfer.ErrNoClient) && !server.IsZero() {
		s.ui.Step("note", "%v, so the command runs in the pod of its server", err)
		return false, nil
	}
	if errors.Is(err, transfer.ErrNoClient) {
		return true, fmt.Errorf("%w; set spec.tools.client in its ServiceClass, or run the command in a workload that uses the instance", err)
	}
	return true, err
}
