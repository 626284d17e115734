package resolve

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

// chart is what a HelmRelease, Application or Kustomization deploys. Its objects may be
// missing from the documents.
type chart struct {
	namespace string
	// names are those of the release and the chart, from which objects get theirs.
	names []string
	// dir is the directory that is deployed, if it is no remote chart.
	dir              string
	createsNamespace bool
	// isLocalDownload marks an Application with one downloaded chart, for Argo CD's own cluster.
	isLocalDownload bool
	references      []reference.Reference
}

func readChart(k object.Key, root reference.Node) *chart {
	spec := root.Get("spec")
	c := &chart{}
	switch reference.FormatKind(k) {
	case "HelmRelease.helm.toolkit.fluxcd.io", "HelmChart.helm.cattle.io":
		c.namespace = cmp.Or(spec.Text("targetNamespace"), k.Namespace)
		c.names = slices.Concat(spec.Texts("releaseName"), spec.Texts("chart.spec.chart"), spec.Texts("values.fullnameOverride"))
		c.createsNamespace = spec.IsTrue("install.createNamespace")
		c.references = reference.ListInValues(c.namespace, spec.Get("values"))
		if spec.Has("releaseName") || !spec.Has("targetNamespace") {
			c.expandReleaseName(cmp.Or(spec.Text("releaseName"), k.Name))
		}
	case "Kustomization.kustomize.toolkit.fluxcd.io":
		c.namespace = spec.Text("targetNamespace")
		c.dir = path.Clean(spec.Text("path"))
	case "Application.argoproj.io":
		c.namespace = spec.Text("destination.namespace")
		c.createsNamespace = slices.Contains(spec.Texts("syncPolicy.syncOptions"), "CreateNamespace=true")
		isLocal := spec.Text("destination.name") == "in-cluster" || strings.Contains(spec.Text("destination.server"), "kubernetes.default")
		c.isLocalDownload = isLocal && spec.Has("source.chart")
		for _, source := range append(spec.Find("source"), spec.Find("sources")...) {
			c.names = slices.Concat(c.names, source.Texts("chart"), source.Texts("helm.releaseName"))
			c.references = append(c.references, reference.ListInValues(c.namespace, source.Get("helm.valuesObject"))...)
		}
		if spec.Has("source.path") {
			c.dir = path.Clean(spec.Text("source.path"))
		}
	default:
		return nil
	}

	c.names = append(c.names, k.Name)
	return c
}

// expandReleaseName evaluates the template with which values commonly name their objects.
func (c *chart) expandReleaseName(release string) {
	for i := range c.references {
		target := &c.references[i].Target
		target.Name = strings.ReplaceAll(target.Name, "{{ .Release.Name }}", release)
	}
}

func readRelease(labels reference.Node) string {
	if labels.Member("app.kubernetes.io/managed-by").Text("") != "Helm" && labels.Text("heritage") != "Helm" {
		return ""
	}
	return cmp.Or(labels.Member("app.kubernetes.io/instance").Text(""), labels.Text("release"))
}

// isRendered reports whether the objects of a chart are among the documents.
func (x *Index) isRendered(c *chart) bool {
	for _, d := range x.byNamespace[c.namespace] {
		if d.release != "" && slices.Contains(c.names, d.release) {
			return true
		}
		if c.dir != "" && strings.Contains(d.Origin.Pos.File, c.dir+"/") {
			return true
		}
	}
	return false
}
