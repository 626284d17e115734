package project

import (
	"context"
	"path"
	"slices"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/why"
)

// HasCharts reports whether a unit of e renders a Helm chart.
func (e Environment) HasCharts() bool { return slices.ContainsFunc(e.Programs, hasChart) }

func hasChart(p why.Rendering) bool {
	if language := p.Target.Settings.Language; language != "" {
		return language == string(render.Helm)
	}
	if path.Ext(p.Target.Entry) == ".tgz" {
		return true
	}

	return slices.ContainsFunc(p.Bundle.Reads, func(r lang.Read) bool {
		return r.SHA256 != "" && path.Base(r.File) == "Chart.yaml"
	})
}

// LoadUpgrade renders and checks a loaded environment again, with .Release.IsUpgrade set
// for the units that are charts.
// It does not call [Runtime.Warn], which would repeat the warnings.
func (p *Project) LoadUpgrade(ctx context.Context, e Environment) (*render.Bundle, error) {
	upgrade := *p
	upgrade.Mode = SkipChecks
	upgrade.Warn = nil
	upgrade.Targets = nil
	for _, program := range e.Programs {
		target := program.Target
		target.Settings.Helm.IsUpgrade = hasChart(program)
		upgrade.Targets = append(upgrade.Targets, target)
	}

	r, err := upgrade.Load(ctx)
	if err != nil {
		return nil, err
	}
	return r.Environments[0].Bundle, r.Validate(ctx)
}
