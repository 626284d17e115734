package cli

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"runtime/debug"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/apply/git"
	"github.com/writ-dev/writ/cmd/writ/internal/base/gctuning"
	"github.com/writ-dev/writ/cmd/writ/internal/base/host"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/lang/worker"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/project"
)

// sourceFlags select a project. Most are bound directly to its Config.
type sourceFlags struct {
	project.Config
	limitFlags
	inputs, code []string
	noCache      bool
	follow       bool

	// purpose is that of project.Resolve.
	purpose project.Purpose
	// needsAllUnits makes the path of a unit stand for its whole project.
	needsAllUnits bool
}

// registerFollow adds the flag of the commands that follow Flux and Argo CD objects.
func (s *sourceFlags) registerFollow(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&s.follow, "follow", true, "also build what Flux Kustomizations, HelmReleases and Argo CD Applications name")
}

// registerNamespace adds -n to the commands that deploy a project.
func (s *sourceFlags) registerNamespace(cmd *cobra.Command) {
	cmd.Flags().StringVarP(&s.Namespace, "namespace", "n", "", "namespace for a project that names none; it is an error if the project or a document names another")
}

// registerInputs adds the flags that give programs their inputs.
func (s *sourceFlags) registerInputs(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringArrayVarP(&s.inputs, "input", "i", nil, "program input, as name=value (repeatable)")
	f.StringArrayVar(&s.code, "input-code", nil, "Jsonnet code input, as name=EXPRESSION (repeatable)")
	f.StringArrayVarP(&s.Environments, "env", "e", nil, "environment in writ.yaml")
}

// register adds the flags of a command that is about evaluating a project or deploying it.
func (s *sourceFlags) register(cmd *cobra.Command) {
	s.registerSelection(cmd)
	s.registerEvaluators(cmd)
}

// registerSelection adds the flags of a command that only needs a project's documents.
func (s *sourceFlags) registerSelection(cmd *cobra.Command) {
	f := cmd.Flags()
	s.registerInputs(cmd)
	f.StringVar(&s.Entry, "entry", "", "file or directory to evaluate, relative to DIR (default: from writ.yaml, or DIR)")
	f.StringArrayVar(&s.Units, "unit", nil, "select units in writ.yaml by name or pattern (repeatable)")
	s.registerSearch(cmd)
	s.completeSource(cmd)
	f.BoolVar(&s.noCache, "no-cache", false, "do not read or write the cache")
}

// registerSettings adds the flags about how programs are evaluated, without those that select any.
func (s *sourceFlags) registerSettings(cmd *cobra.Command) {
	s.registerSearch(cmd)
	s.registerEvaluators(cmd)
}

func (s *sourceFlags) registerSearch(cmd *cobra.Command) {
	cmd.Flags().StringArrayVarP(&s.Search, "jpath", "J", nil, "Jsonnet import path, searched before lib and vendor; later paths take precedence (repeatable)")
}

func (s *sourceFlags) registerEvaluators(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&s.Jsonnet, "jsonnet", "", "Jsonnet evaluator: writ or go-jsonnet (default: from writ.yaml, or writ)")
	f.StringVar(&s.CUE, "cue", "", "evaluation of CUE packages: split or whole (default: from writ.yaml, or split)")
	f.StringVar(&s.ModCache, "modcache", "", "CUE module cache inside the module, in the layout of CUE_CACHE_DIR")
	s.limitFlags.register(cmd)
}

// limitFlags bound an evaluation instead of what writ.yaml says.
type limitFlags struct {
	time, memory, stack string
}

func (l *limitFlags) register(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&l.time, "time", "", "CPU time limit per evaluation (default: from writ.yaml, or 1m)")
	f.StringVar(&l.memory, "memory", "", "memory limit per evaluation (default: from writ.yaml, or 2GiB)")
	f.StringVar(&l.stack, "stack", "", "maximum stack depth per evaluation (default: from writ.yaml, or 500)")
}

// apply changes the limits that are given.
func (l *limitFlags) apply(to *render.Limits) (err error) {
	if l.time != "" {
		if to.Time, err = render.ParseTime(l.time); err != nil {
			return terminal.Usagef("--time: %v", err)
		}
	}
	if l.memory != "" {
		if to.Memory, err = render.ParseSize(l.memory); err != nil {
			return terminal.Usagef("--memory: %v", err)
		}
	}
	if l.stack != "" {
		if to.Stack, err = render.ParseStack(l.stack); err != nil {
			return terminal.Usagef("--stack: %v", err)
		}
	}
	return nil
}

// parseSelection parses the input flags. A name alone is true.
func (s *sourceFlags) parseSelection() (render.Select, error) {
	g := render.Select{Environments: s.Environments, Units: s.Units, Inputs: map[string]string{}}
	for i, f := range append(s.inputs[:len(s.inputs):len(s.inputs)], s.code...) {
		flag, code := "--input", i >= len(s.inputs)
		if code {
			flag = "--input-code"
		}
		name, value, ok := strings.Cut(f, "=")
		if name == "" || code && !ok {
			return g, terminal.Usagef("%s %q: want name=value", flag, f)
		}
		if !ok {
			value = "true"
		}
		if _, twice := g.Inputs[name]; twice {
			return g, terminal.Usagef("%s %s is given twice", flag, name)
		}
		g.Inputs[name] = value
		if code {
			g.Code = append(g.Code, name)
		}
	}
	return g, nil
}

// tuneGCForRendering reduces garbage collection in short commands, where rendered
// documents stay live until the end.
var tuneGCForRendering = sync.OnceFunc(func() {
	if !gctuning.Stays() {
		debug.SetGCPercent(800) // first: it waits for a collection, which the other may begin
		worker.PrepareHeap()
	}
})

// buildConfig is parseConfig with the path resolved to its project and units. An empty path
// is the working directory.
func (a *app) buildConfig(s *sourceFlags, path string) (project.Config, error) {
	given, err := a.parseConfig(s, path)
	if err != nil {
		return given, err
	}

	given.Path = path
	c, err := project.Resolve(given, s.purpose)
	if s.needsAllUnits {
		c.Units = given.Units
		c.Part = ""
	}

	if c.Path != given.Path {
		a.ui.Step("project", "%s%s", filepath.Join(c.Path, render.ProjectFile), formatUnits(c.Units))
	}
	c.Path = cmp.Or(c.Path, ".")
	return c, err
}

func formatUnits(units []string) string {
	switch {
	case len(units) == 0:
		return ""
	case len(units) == 1:
		return ", unit " + units[0]
	}
	return fmt.Sprintf(", %d units", len(units))
}

// parseConfig turns the flags into a Config, for a command that finds its projects itself. By
// default it builds no images and validates as writ render does.
func (a *app) parseConfig(s *sourceFlags, path string) (c project.Config, err error) {
	c = s.Config
	c.Path, c.ImageSuffix = cmp.Or(path, "."), cmp.Or(c.ImageSuffix, ":unbuilt")
	c.Mode, c.Check.Anywhere = max(c.Mode, project.SkipPolicies), true
	c.RenderFor = cmp.Or(c.RenderFor, check.Target(a.cluster.Target))
	c.Runtime = project.Runtime{Workers: true, Background: &a.workers, Progress: a.ui.ShowCounter, Trace: a.ui.PrintTraces, Warn: a.ui.Warn}
	if s.follow {
		c.Follow = &project.Follow{Remotes: func(dir string) []string { return git.ListRemotes(context.Background(), dir) }}
	}
	if !s.noCache {
		c.OpenCache = host.OpenCache
	}
	if c.Select, err = s.parseSelection(); err == nil {
		err = s.limitFlags.apply(&c.Limits)
	}
	return c, err
}

func (a *app) openProject(s *sourceFlags, path string) (*project.Project, error) {
	c, err := a.buildConfig(s, path)
	if err != nil {
		return nil, err
	}
	tuneGCForRendering()
	return project.Open(c)
}

// loadPrograms evaluates the selected programs without merging or checking them.
func (a *app) loadPrograms(ctx context.Context, s *sourceFlags, path string) (*project.Result, error) {
	s.Mode = project.SkipMerge
	p, err := a.openProject(s, path)
	if err != nil {
		return nil, err
	}
	return p.Load(ctx)
}
