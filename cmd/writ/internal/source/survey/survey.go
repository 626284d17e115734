// Package survey proposes the repository section of writ.yaml for an existing Flux, Argo CD,
// kustomize or Helm repository. It writes no file and downloads nothing.
package survey

import (
	"context"
	"errors"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/project"
)

// Proposal has paths that are relative to the top of the repository, with slashes.
type Proposal struct {
	// Roots seem to be applied to clusters. Candidates are the other programs that no entry
	// point deploys.
	Roots, Candidates []string
	Exclude           []string
	Releases          []render.ChartRelease
	Plugins           map[string]string
}

// Propose surveys the Git repository at dir. It returns nil if dir is not the top of a
// repository, or has neither entry points, kustomizations nor charts.
func Propose(ctx context.Context, c project.Config, dir string) (*Proposal, error) {
	if _, err := os.Lstat(filepath.Join(dir, ".git")); err != nil {
		return nil, nil
	}

	var warnings diag.List
	c.Path = filepath.Join(dir, "...")
	c.Discover = true
	c.Mode = project.SkipMerge
	c.RawErrors = true
	c.OnError = func(string, diag.List) {} // writ check reports them
	c.Warn = func(list diag.List) { warnings = append(warnings, list...) }

	r, err := project.Load(ctx, c)
	if _, isFinding := errors.AsType[diag.List](err); isFinding {
		return nil, nil // there are no programs
	} else if err != nil {
		return nil, err
	}

	builds := r.ListBuilds()
	if !slices.ContainsFunc(builds, isForOtherTool) {
		return nil, nil
	}

	p := &Proposal{Plugins: listPlugins(builds), Releases: listReleases(dir, builds), Exclude: listForeignPaths(r, warnings)}
	p.addRoots(r, builds)
	return p, nil
}

func isForOtherTool(b project.Build) bool {
	return !b.EntryPoint.IsZero() || b.Language == render.Kustomize || b.Language == render.Helm
}

// addRoots makes every candidate a root unless the entry points are known to be complete.
func (p *Proposal) addRoots(r *project.Result, builds []project.Build) {
	deployed := r.ListDeployed()
	isComplete := len(deployed) > 0

	for _, b := range builds {
		isGenerator := !b.EntryPoint.IsZero() && strings.HasSuffix(b.EntryPoint.Kind(), "Set")
		isComplete = isComplete && !(isGenerator && b.Failed)

		root := b.Lineage[0]
		hasRelease := slices.ContainsFunc(p.Releases, func(release render.ChartRelease) bool { return release.Chart == root })
		switch {
		case slices.ContainsFunc(p.Exclude, func(dir string) bool { return lang.IsWithin(dir, root) }):
		case slices.Contains(deployed, root):
			p.Roots = append(p.Roots, nameRoot(root))
		case b.Role == project.Deployable && !hasRelease:
			p.Candidates = append(p.Candidates, root)
		}
	}

	if !isComplete {
		p.Roots = append(p.Roots, p.Candidates...)
		p.Candidates = nil
	}
	p.Roots = sortUnique(p.Roots)
	p.Candidates = sortUnique(p.Candidates)
}

// nameRoot returns a cluster's directory for the directory that flux bootstrap writes in it.
func nameRoot(unit string) string {
	if path.Base(unit) == "flux-system" && path.Dir(unit) != "." {
		return path.Dir(unit)
	}
	return unit
}

func sortUnique(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }

// listForeignPaths returns the files that only look like manifests. It names their outermost
// directory from which nothing was built.
func listForeignPaths(r *project.Result, warnings diag.List) (paths []string) {
	isUsed := map[string]bool{".": true}
	for _, b := range r.ListBuilds() {
		if b.Bundle == nil && len(b.Errors) == 0 && b.EntryPoint.IsZero() {
			continue
		}
		for _, file := range b.Files {
			name, _ := filepath.Rel(r.Project.Root, file) // both are absolute
			for name = filepath.ToSlash(name); !isUsed[name] && filepath.IsLocal(name); name = path.Dir(name) {
				isUsed[name] = true
			}
		}
	}

	for _, d := range warnings {
		name := d.Pos.File
		if d.Cause != diag.NotChecked || name == "" || isUsed[name] || valuesFile.MatchString(path.Base(name)) {
			continue
		}
		for !isUsed[path.Dir(name)] {
			name = path.Dir(name)
		}
		paths = append(paths, name)
	}
	return sortUnique(paths)
}

// valuesFile matches the usual names of a chart's further values, and captures the release.
var valuesFile = regexp.MustCompile(`^values[._-](.+)\.ya?ml$|^(.+)[._-]values\.ya?ml$`)

// listReleases returns a release for each values file in the directory of a chart that no entry
// point builds. If there is none, and the chart is the only one beside them, it takes the values
// files in the directory above.
func listReleases(top string, builds []project.Build) (releases []render.ChartRelease) {
	charts := map[string][]string{} // by the directory above
	for _, b := range builds {
		if b.Language == render.Helm && b.EntryPoint.IsZero() && path.Ext(b.Target.Entry) != ".tgz" {
			parent := path.Dir(b.Target.Entry)
			charts[parent] = append(charts[parent], b.Target.Entry)
		}
	}

	for _, parent := range slices.Sorted(maps.Keys(charts)) {
		for _, chart := range charts[parent] {
			found := findValues(top, chart, chart)
			if len(found) == 0 && len(charts[parent]) == 1 {
				found = findValues(top, parent, chart)
			}
			releases = append(releases, found...)
		}
	}
	return releases
}

func findValues(top, dir, chart string) (releases []render.ChartRelease) {
	entries, _ := os.ReadDir(filepath.Join(top, filepath.FromSlash(dir))) // the chart was found there
	for _, e := range entries {
		m := valuesFile.FindStringSubmatch(e.Name())
		if m == nil {
			continue
		}

		name := m[1] + m[2]
		if !slices.ContainsFunc(releases, func(r render.ChartRelease) bool { return r.Name == name }) {
			releases = append(releases, render.ChartRelease{Chart: chart, Name: name, Values: []string{path.Join(dir, e.Name())}})
		}
	}
	return releases
}

// listPlugins returns the tool for each plugin whose directories all build with that one tool.
func listPlugins(builds []project.Build) map[string]string {
	tools := map[string][]string{}
	for _, b := range builds {
		if b.Plugin == "" {
			continue
		}

		tool := "directory"
		if b.Language == render.Helm || b.Language == render.Kustomize {
			tool = string(b.Language)
		}
		if b.Failed && len(b.Errors) == 0 {
			tool = "" // it needs the plugin
		}
		tools[b.Plugin] = append(tools[b.Plugin], tool)
	}

	plugins := map[string]string{}
	for name, used := range tools {
		if used = sortUnique(used); len(used) == 1 && used[0] != "" {
			plugins[name] = used[0]
		}
	}
	return plugins
}
