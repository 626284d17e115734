package need

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/util/version"

	"github.com/writ-dev/writ/render"
)

// checkCharts requires that each chart was rendered for the cluster's minor version.
func checkCharts(in Input) (findings []Finding) {
	if len(in.Charts) == 0 {
		return nil
	}

	info := in.Facts.ReadVersion()
	actual, err := version.ParseGeneric(info.Value.GitVersion)
	if err != nil {
		reason := info.Unknown
		if info.IsKnown() {
			reason = fmt.Sprintf("the server calls its version %q", info.Value.GitVersion)
		}
		return reportUnknown(reason, "", "the charts were rendered for the cluster's version of Kubernetes")
	}

	minor := fmt.Sprintf("%d.%d", actual.Major(), actual.Minor())
	fix := fmt.Sprintf("set kubeVersion: %q for the environment or the chart in %s", minor, render.ProjectFile)
	for _, chart := range in.Charts {
		rendered, err := version.ParseGeneric(chart.KubeVersion)
		if err != nil {
			findings = append(findings, reportUnmet(fix, "chart %s was rendered for Helm's default version of Kubernetes, and the cluster runs %s", chart.Name, minor)...)
		} else if rendered.Major() != actual.Major() || rendered.Minor() != actual.Minor() {
			findings = append(findings, reportUnmet(fix, "chart %s was rendered for Kubernetes %s, but the cluster runs %s", chart.Name, chart.KubeVersion, minor)...)
		}
	}
	return slices.Compact(findings)
}
