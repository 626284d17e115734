package render

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/writ-dev/writ/lang/diag"
)

// Repository states what checks and reviews cannot read from a repository's files.
// Nothing that renders or applies a project uses it. Paths are relative to the project.
type Repository struct {
	// Roots are the directories that are applied to clusters directly. If there are any,
	// only the roots and what they lead to count as deployed.
	Roots []PathPattern
	// Exclude lists the files and directories that are neither searched nor reviewed. An
	// entry point or a kustomization can still name them.
	Exclude []PathPattern
	// Releases are the ways in which other tools install the repository's charts.
	Releases []ChartRelease
	// Plugins maps the name of an Argo CD plugin to the tool whose output it returns:
	// kustomize, helm or directory.
	Plugins map[string]string
}

// PathPattern is a pattern as of [path.Match], with its position in the project file.
type PathPattern struct {
	Pattern string
	Pos     diag.Position
}

// Covers reports whether the pattern matches a path, or a directory above the path.
func (p PathPattern) Covers(name string) bool {
	return p.Pattern == "." || Ignore{Files: []string{p.Pattern}}.Covers(name)
}

// ChartRelease is a chart with the values files of one installation.
type ChartRelease struct {
	// Chart is the chart's directory, and Name tells its releases apart.
	Chart, Name string
	Values      []string
	Pos         diag.Position
}

// pluginTools are the valid values of Repository.Plugins.
var pluginTools = []string{"kustomize", "helm", "directory"}

// Excludes reports whether Exclude covers a path. A nil Repository excludes nothing.
func (r *Repository) Excludes(name string) bool {
	return r != nil && slices.ContainsFunc(r.Exclude, func(p PathPattern) bool { return p.Covers(name) })
}

func (r *projectReader) readRepository(n *yaml.Node) *Repository {
	repository := &Repository{}
	if resolved(n).Tag == "!!null" {
		return repository
	}

	r.fields(n, ".repository", []string{"roots", "exclude", "charts", "plugins"}, func(key string, v *yaml.Node) {
		at := ".repository." + key
		switch key {
		case "roots":
			repository.Roots = r.readPathPatterns(v, at)
		case "exclude":
			repository.Exclude = r.readPathPatterns(v, at)
		case "charts":
			repository.Releases = r.readChartReleases(v, at)
		case "plugins":
			repository.Plugins = r.readPlugins(v, at)
		}
	})

	for _, p := range repository.Exclude {
		if p.Pattern == "." || p.Pattern == "*" {
			r.fail(p.Pos, ".repository.exclude", "excludes everything", "name the files or directories")
		}
	}
	return repository
}

func (r *projectReader) readPathPatterns(n *yaml.Node, at string) (patterns []PathPattern) {
	for i, item := range r.items(n, at) {
		itemAt := fmt.Sprintf("%s[%d]", at, i)
		if r.readNonEmpty(item, itemAt) == "" {
			continue
		}

		pattern := r.path(item, itemAt)
		if _, err := path.Match(pattern, ""); err != nil || strings.Contains(pattern, "**") {
			r.fail(nodePos(item), itemAt, fmt.Sprintf("invalid pattern %q", pattern), "patterns support *, ? and [a-z], and a directory includes everything below it")
		}
		patterns = append(patterns, PathPattern{Pattern: pattern, Pos: nodePos(item)})
	}
	return patterns
}

func (r *projectReader) readChartReleases(n *yaml.Node, at string) (releases []ChartRelease) {
	r.fields(n, at, nil, func(dir string, v *yaml.Node) {
		chartAt := at + "." + dir
		if resolved(v).Kind != yaml.MappingNode || len(resolved(v).Content) == 0 {
			r.fail(nodePos(v), chartAt, "must map the name of each release to its values files", "write {prod: ["+path.Join(dir, "values-prod.yaml")+"]}")
			return
		}

		key := &yaml.Node{Kind: yaml.ScalarNode, Value: dir, Line: v.Line, Column: v.Column}
		chart := r.path(key, chartAt)
		r.fields(v, chartAt, nil, func(name string, values *yaml.Node) {
			releases = append(releases, ChartRelease{Chart: chart, Name: name, Values: r.paths(values, chartAt+"."+name), Pos: nodePos(values)})
		})
	})
	return releases
}

func (r *projectReader) readPlugins(n *yaml.Node, at string) map[string]string {
	plugins := map[string]string{}
	r.fields(n, at, nil, func(name string, v *yaml.Node) {
		tool := r.readNonEmpty(v, at+"."+name)
		if tool != "" && !slices.Contains(pluginTools, tool) {
			r.fail(nodePos(v), at+"."+name, fmt.Sprintf("unknown tool %q", tool), "use one of "+strings.Join(pluginTools, ", "))
		}
		plugins[name] = tool
	})
	return plugins
}
