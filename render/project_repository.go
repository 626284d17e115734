package render

import (
	"path"
	"slices"

	"github.com/writ-dev/writ/render/internal/tagged"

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
	Pattern string        `yaml:",short" is:"pattern"`
	Pos     diag.Position `yaml:",pos"`
}

// Covers reports whether the pattern matches a path, or a directory above the path.
func (p PathPattern) Covers(name string) bool {
	return p.Pattern == "." || Ignore{Files: []string{p.Pattern}}.Covers(name)
}

// ChartRelease is a chart with the values files of one installation.
type ChartRelease struct {
	// Chart is the chart's directory, and Name tells its releases apart.
	Chart  string
	Name   string        `yaml:",key"`
	Values []string      `yaml:",short" is:"path"`
	Pos    diag.Position `yaml:",pos"`
}

// Excludes reports whether Exclude covers a path. A nil Repository excludes nothing.
func (r *Repository) Excludes(name string) bool {
	return r != nil && slices.ContainsFunc(r.Exclude, func(p PathPattern) bool { return p.Covers(name) })
}

func checkReleases(f releasesEntry) (releasesEntry, error) {
	if len(f.Releases) == 0 {
		return f, tagged.Errorf("must map the name of each release to its values files").WithHint("write {prod: [" + path.Join(f.Chart, "values-prod.yaml") + "]}")
	}
	return f, nil
}

func convertRepository(f repositoryEntry) (Repository, error) {
	r := Repository{Roots: f.Roots, Exclude: f.Exclude, Plugins: f.Plugins}
	for _, chart := range f.Charts {
		for _, release := range chart.Releases {
			release.Chart = chart.Chart
			r.Releases = append(r.Releases, release)
		}
	}

	if slices.ContainsFunc(r.Exclude, func(p PathPattern) bool { return p.Pattern == "." || p.Pattern == "*" }) {
		return r, tagged.Errorf("excludes everything").In("exclude").WithHint("name the files or directories")
	}
	return r, nil
}
