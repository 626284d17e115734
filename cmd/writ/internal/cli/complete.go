package cli

import (
	"context"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/writ-dev/writ/render/frontend"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cmd/writ/internal/view/inspect"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/project"
)

// completeTime bounds what a completion may ask a cluster for.
const completeTime = 2 * time.Second

// completer completes a word; like all of them, it is silent about what is wrong.
type completer = func(cmd *cobra.Command, args []string, word string) ([]string, cobra.ShellCompDirective)

// completeDirs completes the names of directories, for the only argument.
func completeDirs(_ *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	if len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	return nil, cobra.ShellCompDirectiveFilterDirs
}

// completeSource completes the flags of sourceFlags, from the project that the
// arguments name.
func (s *sourceFlags) completeSource(cmd *cobra.Command) {
	completeEnvironment(cmd, "env")
	completeFromProject(cmd, "unit", unitCandidates)
	completeFromProject(cmd, "input", s.inputCandidates)
}

func completeEnvironment(cmd *cobra.Command, flag string) {
	completeFromProject(cmd, flag, environmentCandidates)
}

// completeFromProject does nothing if the flag is missing, or has a completion.
func completeFromProject(cmd *cobra.Command, flag string, names func(*render.Project, fs.FS) []string) {
	_ = cmd.RegisterFlagCompletionFunc(flag, func(_ *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
		directive := cobra.ShellCompDirectiveNoFileComp
		if flag == "input" {
			directive |= cobra.ShellCompDirectiveNoSpace
		}
		p, dir := projectOf(args)
		if p == nil {
			return nil, directive
		}
		return names(p, dir), directive
	})
}

// projectOf returns the project that encloses the first argument that is a directory, or else
// the working directory. It returns nil after an error.
func projectOf(args []string) (*render.Project, fs.FS) {
	dir := "."
	for _, a := range args {
		if info, err := os.Stat(a); err == nil && info.IsDir() {
			dir = a
			break
		}
	}

	dir, _ = project.FindEnclosing(dir)
	p, err := render.LoadProject(dir)
	if err != nil {
		return nil, nil
	}
	if dir, err = filepath.Abs(dir); err != nil {
		return nil, nil
	}
	return p, render.FindBoundary(dir).Sub(dir)
}

func environmentCandidates(p *render.Project, _ fs.FS) []string {
	names := p.EnvironmentNames()
	if len(names) > 0 {
		names = append(names, "all")
	}
	return names
}

func allTargets(p *render.Project, dir fs.FS, units ...string) []render.Target {
	targets, err := p.Targets(dir, render.Select{Environments: []string{"all"}, Units: units})
	if err != nil {
		return nil
	}
	return targets
}

func unitCandidates(p *render.Project, dir fs.FS) []string {
	var names []string
	for _, t := range allTargets(p, dir) {
		if t.Unit != "" && !slices.Contains(names, t.Unit) {
			names = append(names, t.Unit)
		}
	}
	return names
}

// maxOutlines bounds how many programs are looked at for a completion.
const maxOutlines = 20

// inputCandidates are the inputs of the project file, and those that the programs
// take.
func (s *sourceFlags) inputCandidates(p *render.Project, dir fs.FS) []string {
	names := maps.Clone(p.Inputs)
	if names == nil {
		names = map[string]string{}
	}
	seen := map[string]bool{}
	var outliner frontend.Outliner
	for _, t := range allTargets(p, dir, s.Units...) {
		maps.Copy(names, t.Offers)
		maps.Copy(names, t.Inputs)
		if seen[t.Entry] || len(seen) == maxOutlines {
			continue
		}
		seen[t.Entry] = true
		outline, err := outliner.Outline(t.Options(dir, ".", nil))
		if err != nil {
			continue
		}
		for _, name := range outline.Inputs {
			names[name] = ""
		}
	}
	var out []string
	for _, name := range slices.Sorted(maps.Keys(names)) {
		out = append(out, name+"=")
	}
	return out
}

// completeObjects completes KIND NAME... and KIND/NAME. Alone are the words that
// may stand there besides kinds.
func (a *app) completeObjects(alone ...string) completer {
	return func(cmd *cobra.Command, args []string, word string) ([]string, cobra.ShellCompDirective) {
		kind, _, slash := strings.Cut(word, "/")
		switch {
		case len(args) > 0:
			kind, slash = args[0], false
		case !slash:
			names := slices.Clone(alone)
			for _, k := range api.Kinds {
				names = append(names, k.Resource)
			}
			return names, cobra.ShellCompDirectiveNoFileComp
		}
		kinds, _, err := inspect.ParseResources([]string{kind})
		if err != nil || len(kinds) != 1 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		names, directive := a.completeNames(kinds[0])(cmd, args, word)
		for i := range names {
			if slash {
				names[i] = kind + "/" + names[i]
			}
		}
		return names, directive
	}
}

// completePods completes POD and KIND/NAME, for the first argument.
func (a *app) completePods(cmd *cobra.Command, args []string, word string) ([]string, cobra.ShellCompDirective) {
	if len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	if strings.Contains(word, "/") {
		return a.completeObjects()(cmd, nil, word)
	}
	return a.completeNames(api.Pod)(cmd, args, word)
}

// completeNames completes the names of a kind's objects from the cluster.
func (a *app) completeNames(kind api.Kind) completer {
	return func(cmd *cobra.Command, _ []string, _ string) (names []string, _ cobra.ShellCompDirective) {
		ctx, cancel := context.WithTimeout(cmd.Context(), completeTime)
		defer cancel()

		a.readEnvironments(cmd)
		namespace, _ := cmd.Flags().GetString("namespace")
		if c, err := a.cluster.ConnectToNamespace(ctx, &namespace); err == nil {
			defer c.Close()
			names, _ = inspect.ListNames(ctx, c.Direct, kind, namespace)
		}
		return names, cobra.ShellCompDirectiveNoFileComp
	}
}

// completeFirstName is completeNames for the first argument only.
func (a *app) completeFirstName(kind api.Kind) completer {
	return func(cmd *cobra.Command, args []string, word string) ([]string, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return a.completeNames(kind)(cmd, args, word)
	}
}
