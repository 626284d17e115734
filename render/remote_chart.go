package render

import (
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/lockfile"
	"github.com/writ-dev/writ/lang/tool"
)

// readRemoteChart reads the field chart of a unit.
func (r *projectReader) readRemoteChart(n *yaml.Node, at string) lang.RemoteChart {
	chart := lang.RemoteChart{Pos: nodePos(n)}
	errorsBefore := len(r.errs)
	r.fields(n, at, []string{"repository", "name", "version"}, func(key string, v *yaml.Node) {
		text := r.readNonEmpty(v, at+"."+key)
		switch key {
		case "repository":
			chart.Repository = strings.TrimRight(text, "/")
		case "name":
			chart.Name = text
		case "version":
			chart.Version = text
		}
	})
	if len(r.errs) > errorsBefore {
		return chart
	}

	scheme, _, _ := strings.Cut(chart.Repository, "://")
	if chart.Repository == "" || chart.Name == "" || chart.Version == "" {
		r.fail(chart.Pos, at, "needs repository, name and version", "write chart: {repository: https://charts.example.com, name: redis, version: 1.2.3}")
	} else if scheme != "https" && scheme != "http" && scheme != "oci" {
		r.fail(chart.Pos, at+".repository", "must be an http, https or oci URL", "for a chart in the project, use entry instead of chart")
	}
	return chart
}

// useRemoteChart makes a chart the program of a unit whose other fields are read.
func (r *projectReader) useRemoteChart(u *Unit, chart lang.RemoteChart, at string) {
	if u.Entry != "" {
		r.fail(chart.Pos, at+".chart", "cannot be combined with entry", "keep chart for a chart in a repository, or entry for a chart in the project")
	}
	if u.Helm == nil {
		u.Helm = &lang.HelmSettings{}
	}

	u.Helm.Remote = chart
	u.Entry = ProjectFile
	u.Language = Helm
}

// ListRemoteCharts returns the charts that the units name in repositories. Positions are
// relative to the project.
func (p *Project) ListRemoteCharts() (uses []lockfile.Use) {
	for _, u := range p.Units {
		if u.Helm != nil && u.Helm.IsRemote() {
			uses = append(uses, newChartUse(u.Helm.Remote))
		}
	}
	return uses
}

func newChartUse(chart lang.RemoteChart) lockfile.Use {
	request := lockfile.Request{Repository: chart.Repository, Name: chart.Name, Constraint: chart.Version}
	return lockfile.Use{Request: request, Pos: chart.Pos, IsForWrit: true}
}

// findChart returns the path of a program's chart: its entry, or the download of a remote chart.
func findChart(reader *lang.Reader, entry string, settings lang.HelmSettings) (string, error) {
	if !settings.IsRemote() {
		return entry, nil
	}

	lock, err := lockfile.Read(reader)
	if err != nil {
		return "", err
	}
	return tool.FindDownload(reader, lock, newChartUse(settings.Remote))
}
