package follow

import (
	"cmp"
	"path"
	"strings"

	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/lockfile"
)

// maxReleaseName is Helm's limit. Flux shortens longer names.
const maxReleaseName = 53

// resolveHelmRelease follows a HelmRelease of Flux.
func (r *resolution) resolveHelmRelease() {
	c := chart{settings: lang.HelmSettings{Release: r.spec.Get("releaseName").Text, Namespace: r.namespace()}}
	if !r.findReleaseChart(&c) {
		return
	}
	name := r.doc.Object.Name()
	if target := r.spec.Get("targetNamespace").Text; target != "" {
		c.settings.Namespace, name = target, target+"-"+name
	}
	if name = cmp.Or(c.settings.Release, name); len(name) > maxReleaseName {
		name = name[:maxReleaseName-13] + "-" + lang.Digest([]byte(name))[:12]
	}
	install := r.spec.Get("install")
	c.settings.Release = name
	c.settings.SkipCRDs = install.Get("crds").Text == "Skip" || isTrue(install.Get("skipCRDs"))
	c.settings.SkipSchemaValidation = isTrue(install.Get("disableSchemaValidation"))
	for _, ref := range r.spec.Get("valuesFrom").Items {
		r.readValuesReference(&c, ref)
	}
	if values := r.spec.Get("values"); values.Kind == lang.Object {
		c.overrides.Values = append(c.overrides.Values, values)
	}
	for _, renderer := range r.spec.Get("postRenderers").Items {
		if fields := readPatches(renderer.Get("kustomize")); len(fields.Fields) > 0 {
			c.overrides.Kustomizations = append(c.overrides.Kustomizations, fields)
		}
	}
	c.overrides.Metadata = pickFields(r.spec.Get("commonMetadata"), "labels", "annotations")
	r.addChart(c)
}

// findReleaseChart sets the path and the values files of a chart.
func (r *resolution) findReleaseChart(c *chart) (ok bool) {
	spec, ref, namespace := r.spec.Get("chart", "spec"), r.spec.Get("chartRef"), r.namespace()
	switch kind := ref.Get("kind").Text; kind {
	case "":
	case "ExternalArtifact":
		s, ok := r.findSource(ref, namespace)
		if ok {
			c.path, ok = r.findIn(s, lang.Value{Pos: ref.Pos})
		}
		return ok
	default:
		if spec, namespace, ok = r.findChartSource(ref, namespace); !ok {
			return false
		}
		if kind == "OCIRepository" {
			repository, name := path.Split(strings.TrimRight(spec.Get("url").Text, "/"))
			at := spec.Get("ref")
			return r.findDownload(c, lockfile.Request{Repository: repository, Name: name, Constraint: cmp.Or(at.Get("digest").Text, at.Get("semver").Text, at.Get("tag").Text, "latest")}, ref)
		}
	}
	ref = spec.Get("sourceRef")
	files := spec.Get("valuesFiles").Items
	if file := spec.Get("valuesFile"); file.Text != "" {
		files = append([]lang.Value{file}, files...)
	}
	c.overrides.IgnoreMissingValues = isTrue(spec.Get("ignoreMissingValuesFiles"))
	if ref.Get("kind").Text == "HelmRepository" {
		repository, _, ok := r.findChartSource(ref, namespace)
		c.overrides.ArchiveValues = listTexts(newList(files...))
		return ok && r.findDownload(c, lockfile.Request{Repository: repository.Get("url").Text, Name: spec.Get("chart").Text, Constraint: spec.Get("version").Text}, spec.Get("chart"))
	}
	s, ok := r.findSource(ref, namespace)
	if ok {
		c.path, ok = r.findIn(s, spec.Get("chart"))
	}
	for _, file := range files {
		if ok {
			name, _ := s.layout.mapPath(file.Text) // one outside is reported as missing
			r.addValuesFile(c, path.Join(s.top, name), file)
		}
	}
	return ok
}

// findChartSource returns the spec and the namespace of a Flux source.
func (r *resolution) findChartSource(ref lang.Value, namespace string) (lang.Value, string, bool) {
	key := object.Key{Group: sourceGroup, Kind: ref.Get("kind").Text, Namespace: cmp.Or(ref.Get("namespace").Text, namespace), Name: ref.Get("name").Text}
	d, ok := r.find(key, ref)
	if !ok {
		r.skip(ref, "its source "+key.String()+" is not in the repository", "")
	}
	return d.Origin.Value().Get("spec"), key.Namespace, ok
}

// readValuesReference adds an item of valuesFrom.
func (r *resolution) readValuesReference(c *chart, ref lang.Value) {
	data, name, found := r.findData(ref)
	key, target := cmp.Or(ref.Get("valuesKey").Text, "values.yaml"), ref.Get("targetPath").Text
	v, hasKey := data.Field(key)
	switch isOptional := isTrue(ref.Get("optional")); {
	case !hasKey && isOptional:
		return
	case !hasKey && found:
		r.fail(ref, name+" has no key "+key, "set valuesKey to one of its keys, or set optional: true")
		return
	case !found:
		v = lang.Value{Text: lang.NewUnknown(key), Pos: ref.Pos}
		if name += ", which is not in the repository"; target == "" {
			r.omitValues(c, ref, name)
		} else {
			c.lacks = append(c.lacks, name)
		}
	case v.Text == lang.NewUnknown(key):
		c.lacks = append(c.lacks, name+", which is encrypted")
	}
	if target == "" {
		if v.Text != lang.NewUnknown(key) {
			r.addInlineValues(c, v, isSecret(ref))
		}
		return
	}
	if isSecret(ref) && v.Text != lang.NewUnknown(key) {
		v, c.lacks = maskSecret(key, v), append(c.lacks, "the value of "+name)
	}
	p := lang.Parameter{Name: target, Value: v.Text, Pos: v.Pos}
	if isTrue(ref.Get("literal")) {
		p.Value, p.IsString = escapeParameter(p.Value, `\,[]{}`), true
	} else if n := len(p.Value); n > 1 && p.Value[0] == p.Value[n-1] && strings.ContainsRune(`"'`, rune(p.Value[0])) {
		p.Value, p.IsString = strings.Trim(p.Value, `"'`), true
	}
	c.overrides.Parameters = append(c.overrides.Parameters, p)
}
