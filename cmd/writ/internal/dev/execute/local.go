package execute

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/devloop"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/forward"
)

// machineVariables describe a file system, so the values of a workload do not fit this machine.
var machineVariables = []string{"HOME", "PATH", "TMPDIR"}

// runLocally runs the command on this machine, as if it were the workload's container.
func (s *session) runLocally(ctx context.Context, named object.Object) error {
	command, err := devloop.FindCommand(s.ui, s.Command)
	if err != nil {
		return err
	}
	workload, container, err := s.findTemplateContainer(ctx, named)
	if err != nil {
		return err
	}

	settings, err := s.readSettings(ctx, workload, container)
	if err != nil {
		return err
	}
	dependencies, err := s.listDependencies(ctx, workload)
	if err != nil {
		return err
	}

	forwarder := forward.New(s.cluster.Direct, func(message string) { s.ui.Step("warning", "%s", message) })
	defer forwarder.Close()
	routes, err := s.forwardDependencies(ctx, forwarder, dependencies, container, settings.variables)
	if err != nil {
		return err
	}
	s.redirectSettings(settings, routes)

	removeFiles, err := s.provideFiles(settings)
	if err != nil {
		return err
	}
	defer removeFiles()

	s.noteMissingMounts(container, settings.root)
	code, err := command.Execute(append(os.Environ(), formatVariables(settings.variables)...))
	if err == nil && code != 0 {
		return terminal.ExitError(code)
	}
	return err
}

// redirectSettings replaces the addresses of the dependencies with their forwarded ports.
func (s *session) redirectSettings(settings *settings, r routes) {
	for _, name := range r.redirect(settings.variables) {
		s.ui.Step("warning", "%s still names a Service of the cluster, because its port is taken on this machine and no variable holds the port; free that port, or write HOST:PORT", terminal.Sanitize(name))
	}
	for _, entries := range settings.bindings {
		r.redirect(entries) // a binding has the entry port beside host
	}
}

// provideFiles makes the bindings readable as files, and points the variables at them.
func (s *session) provideFiles(settings *settings) (remove func(), _ error) {
	if len(settings.bindings) == 0 {
		return func() {}, nil
	}

	dir, remove, err := exposeBindings(settings.bindings)
	if err != nil {
		return nil, fmt.Errorf("provide the files of the bindings: %w", err)
	}
	if dir == "" {
		s.ui.Step("note", "the bindings are available only as variables, because their files would put credentials on this system's disk")
		delete(settings.variables, api.BindingRootVariable)
		return remove, nil
	}

	for name, value := range settings.variables {
		for binding := range settings.bindings {
			value = strings.ReplaceAll(value, path.Join(settings.root, binding)+"/", filepath.Join(dir, binding)+"/")
		}
		settings.variables[name] = value
	}
	settings.variables[api.BindingRootVariable] = dir
	return remove, nil
}

func (s *session) noteMissingMounts(container *corev1.Container, bindingRoot string) {
	var paths []string
	for _, m := range container.VolumeMounts {
		if path.Dir(m.MountPath) != bindingRoot {
			paths = append(paths, terminal.Sanitize(m.MountPath))
		}
	}

	if len(paths) > 0 {
		s.ui.Step("note", "this machine lacks the workload's volumes: %s", strings.Join(paths, ", "))
	}
}

func formatVariables(variables map[string]string) (list []string) {
	for _, name := range slices.Sorted(maps.Keys(variables)) {
		if !slices.Contains(machineVariables, name) {
			list = append(list, name+"="+variables[name])
		}
	}
	return list
}
