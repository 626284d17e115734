package cli

import (
	"cmp"
	"context"
	"fmt"
	"runtime/debug"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/cmd/writ/internal/host"
	"github.com/writ-dev/writ/cmd/writ/internal/quickstart"
	"github.com/writ-dev/writ/lang/worker"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/project"
)

// sourceFlags select a project. Most are bound directly to its Config.
type sourceFlags struct {
	project.Config
	limitFlags
	inputs, code []string
	noCache      bool
}

func (s *sourceFlags) register(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringArrayVarP(&s.inputs, "input", "i", nil, "an input of the program, as name=value (repeatable)")
	f.StringArrayVar(&s.code, "input-code", nil, "an input that is an expression of Jsonnet, as name=EXPRESSION (repeatable)")
	f.StringVar(&s.Entry, "entry", "", "file or directory to evaluate, relative to DIR (default: what writ.yaml says, or DIR)")
	f.StringArrayVarP(&s.Environments, "env", "e", nil, "the environment of writ.yaml")
	f.StringArrayVar(&s.Units, "unit", nil, "only this unit of writ.yaml, or those that match a pattern (repeatable)")
	s.registerSettings(cmd)
	s.completeSource(cmd)
	f.BoolVar(&s.noCache, "no-cache", false, "evaluate everything, and keep nothing")
}

// registerSettings adds the flags that are about how programs are evaluated, whatever
// they are.
func (s *sourceFlags) registerSettings(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringArrayVarP(&s.Search, "jpath", "J", nil, "a directory to look for Jsonnet's imports in, before lib and vendor; the last one counts most (repeatable)")
	f.StringVar(&s.ModCache, "modcache", "", "a cache of CUE modules inside of the module, as cue keeps one in CUE_CACHE_DIR")
	s.limitFlags.register(cmd)
}

// limitFlags bound an evaluation instead of what writ.yaml says.
type limitFlags struct {
	time, memory, stack string
}

func (l *limitFlags) register(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&l.time, "time", "", "how long one evaluation may take (default 1m, or what writ.yaml says)")
	f.StringVar(&l.memory, "memory", "", "how much memory one evaluation may use (default 2GiB, or what writ.yaml says)")
	f.StringVar(&l.stack, "stack", "", "how many calls inside calls one evaluation may have (default 500, or what writ.yaml says)")
}

// apply changes the limits that are given.
func (l *limitFlags) apply(to *render.Limits) (err error) {
	if l.time != "" {
		if to.Time, err = render.ParseTime(l.time); err != nil {
			return usageError{fmt.Errorf("--time: %w", err)}
		}
	}
	if l.memory != "" {
		if to.Memory, err = render.ParseSize(l.memory); err != nil {
			return usageError{fmt.Errorf("--memory: %w", err)}
		}
	}
	if l.stack != "" {
		if to.Stack, err = render.ParseStack(l.stack); err != nil {
			return usageError{fmt.Errorf("--stack: %w", err)}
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
			return g, usageError{fmt.Errorf("%s %q: want name=value", flag, f)}
		}
		if !ok {
			value = "true"
		}
		if _, twice := g.Inputs[name]; twice {
			return g, usageError{fmt.Errorf("%s %s is given twice", flag, name)}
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
	if !quickstart.Stays() {
		debug.SetGCPercent(800) // first: it waits for a collection, which the other may begin
		worker.PrepareHeap()
	}
})

// buildConfig turns the flags into a Config. By default it builds no images and
// validates as writ render does.
func (a *app) buildConfig(s *sourceFlags, path string) (c project.Config, err error) {
	c = s.Config
	c.Path, c.ImageSuffix = cmp.Or(path, "."), cmp.Or(c.ImageSuffix, ":unbuilt")
	c.Mode, c.Check.Anywhere = max(c.Mode, project.SkipPolicies), true
	c.Runtime = project.Runtime{Workers: true, Background: &a.workers, Progress: a.ui.ShowCounter, Trace: a.ui.PrintTraces, Warn: a.ui.Warn}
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
