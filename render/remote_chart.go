package render

import (
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/lockfile"
	"github.com/writ-dev/writ/lang/tool"
)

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
