package follow

import (
	"bytes"
	"cmp"
	"path"
	"strings"

	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/lockfile"
)

// These stand for what Flux appends to a chart's version. They are constant, so both sides
// of a diff agree, and they are not unknown values, so what contains them is validated.
const (
	revisionSuffix   = "fluxrevision" // as long as the abbreviated commit or digest
	generationSuffix = "1"
)

// findReleaseChart sets the path, the version and the values files of a chart.
func (r *resolution) findReleaseChart(c *chart) bool {
	ref := r.spec.Get("chartRef")
	kind := ref.Get("kind").Text
	if kind == "" {
		return r.findHelmChart(c, r.spec.Get("chart", "spec"), r.namespace())
	}

	if kind != "HelmChart" && r.tree.tracksDigests() {
		c.overrides.Release.VersionMetadata = revisionSuffix
	}
	if kind == "ExternalArtifact" {
		spec := lang.Value{}.With("sourceRef", ref).With("chart", lang.Value{Pos: ref.Pos})
		return r.findLocalChart(c, spec, r.namespace())
	}

	spec, namespace, ok := r.findChartSource(ref, r.namespace())
	if !ok {
		return false
	}
	if kind != "OCIRepository" {
		return r.findHelmChart(c, spec, namespace)
	}

	repository, name := path.Split(strings.TrimRight(spec.Get("url").Text, "/"))
	at := spec.Get("ref")
	version := cmp.Or(at.Get("digest").Text, at.Get("semver").Text, at.Get("tag").Text, "latest")
	if at.Get("digest").Text == "" && at.Get("semver").Text == "" {
		c.overrides.Release.Tag = version
	}
	return r.findDownload(c, lockfile.Request{Repository: repository, Name: name, Constraint: version}, ref)
}

// tracksDigests is false if the tree sets helm-controller's feature gate against that,
// whether in its Deployment, a FluxInstance or the values of a chart.
func (t *tree) tracksDigests() bool {
	if t.hasDigestTracking == nil {
		t.hasDigestTracking = new(true)
		for _, d := range t.objects {
			if bytes.Contains(d.Object.JSON(), []byte("DisableChartDigestTracking=true")) {
				*t.hasDigestTracking = false
			}
		}
	}
	return *t.hasDigestTracking
}

// findHelmChart follows the spec of a HelmChart.
func (r *resolution) findHelmChart(c *chart, spec lang.Value, namespace string) bool {
	ref := spec.Get("sourceRef")
	isDownload := ref.Get("kind").Text == "HelmRepository"
	files := listValuesFiles(spec)

	var suffixes []string
	if !isDownload && spec.Get("reconcileStrategy").Text == "Revision" {
		suffixes = append(suffixes, revisionSuffix)
	}
	if len(files) > 0 {
		suffixes = append(suffixes, generationSuffix)
	}
	c.overrides.Release.VersionMetadata = strings.Join(suffixes, ".")
	c.overrides.Release.ReplacesDefaults = len(files) > 0
	c.overrides.IgnoreMissingValues = isTrue(spec.Get("ignoreMissingValuesFiles"))
	if !isDownload {
		return r.findLocalChart(c, spec, namespace)
	}

	c.overrides.ArchiveValues = listTexts(newList(files...))
	repository, _, ok := r.findChartSource(ref, namespace)
	request := lockfile.Request{Repository: repository.Get("url").Text, Name: spec.Get("chart").Text, Constraint: spec.Get("version").Text}
	return ok && r.findDownload(c, request, spec.Get("chart"))
}

// listValuesFiles returns nothing for a lone values.yaml, which Flux takes for the
// chart's own, wherever the chart is.
func listValuesFiles(spec lang.Value) []lang.Value {
	files := spec.Get("valuesFiles").Items
	if file := spec.Get("valuesFile"); file.Text != "" {
		files = append([]lang.Value{file}, files...)
	}
	if len(files) == 1 && path.Clean(files[0].Text) == "values.yaml" {
		return nil
	}
	return files
}

func (r *resolution) findLocalChart(c *chart, spec lang.Value, namespace string) (ok bool) {
	if c.source, ok = r.findSource(spec.Get("sourceRef"), namespace); !ok {
		return false
	}
	if c.path, ok = r.findIn(c.source, spec.Get("chart")); !ok {
		return false
	}

	ok = r.excludeChartFiles(c, spec.Get("chart"))
	for _, file := range listValuesFiles(spec) {
		r.addSourceValues(c, file)
	}
	r.read = append(r.read, c.source.read...)
	return ok
}

// addSourceValues adds a values file, if the chart's source has it.
func (r *resolution) addSourceValues(c *chart, file lang.Value) {
	s := c.source
	name, _ := s.layout.mapPath(file.Text) // one outside is reported as missing
	name = path.Join(s.top, name)

	switch inside, ok := r.mapPath(name); {
	case ok && isWithinOneOf(s.unavailable, inside):
		r.omitValues(c, file, name+", which its source includes from another repository")
	case !ok || !r.exists(inside) || s.has(inside):
		r.addValuesFile(c, name, file)
	case !c.overrides.IgnoreMissingValues:
		r.errors = append(r.errors, s.describeExcluded(r.entry, file, inside, s.explainAbsence(inside)))
	}
}

// findChartSource returns the spec and the namespace of a Flux source.
func (r *resolution) findChartSource(ref lang.Value, namespace string) (lang.Value, string, bool) {
	key := object.Key{Group: sourceGroup, Kind: ref.Get("kind").Text, Namespace: cmp.Or(ref.Get("namespace").Text, namespace), Name: ref.Get("name").Text}
	d, ok := r.find(key, ref)
	if !ok {
		r.skip(ref, "its source "+key.String()+" is not in the repository", "")
	}

	spec := d.Origin.Value().Get("spec")
	r.reportFields(kind{key.Group, key.Kind}, spec)
	return spec, key.Namespace, ok
}
