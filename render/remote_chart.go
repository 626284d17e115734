package render

import (
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/lockfile"
)

// ListRemoteCharts returns the charts that the units name in repositories. Positions are
// relative to the project.
func (p *Project) ListRemoteCharts() (uses []lockfile.Use) {
	for _, u := range p.Units {
		if u.Helm != nil && u.Helm.IsRemote() {
			uses = append(uses, NewChartUse(u.Helm.Remote))
		}
	}
	return uses
}

// NewChartUse returns the download that a unit's chart needs.
func NewChartUse(chart lang.RemoteChart) lockfile.Use {
	request := lockfile.Request{Repository: chart.Repository, Name: chart.Name, Constraint: chart.Version}
	return lockfile.Use{Request: request, Pos: chart.Pos, IsForWrit: true}
}
