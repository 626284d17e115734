package follow

import (
	"cmp"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/lockfile"
	"github.com/writ-dev/writ/lang/tool"
	"github.com/writ-dev/writ/lang/yaml"
	"github.com/writ-dev/writ/render"
)

// chart is a chart with its values. Paths are relative to the module.
type chart struct {
	path      string
	settings  lang.HelmSettings
	overrides lang.Overrides
	// lacks names the values that are not in the repository.
	lacks []string
	// source is set for a chart in a Flux source of this repository.
	source *source
}

func (r *resolution) addChart(c chart) *build {
	for _, v := range c.overrides.Values {
		if lang.HasUnknown(string(v.AppendJSON(nil))) {
			c.lacks = append(c.lacks, "the values that are unknown")
		}
	}
	// A schema may require what is missing, or reject the type of an unknown value.
	c.settings.SkipSchemaValidation = c.settings.SkipSchemaValidation || len(c.lacks) > 0
	if len(c.settings.APIVersions) == 0 { // a list replaces the APIs of the cluster
		c.settings.APIVersions = r.tree.listAPIs()
	}
	for i, name := range c.settings.Values {
		c.settings.Values[i] = r.relativize(name)
	}

	b := r.addBuild(c.path, render.Helm, c.overrides)
	b.source = c.source
	c.settings.KubeVersion = cmp.Or(c.settings.KubeVersion, b.target.Settings.Helm.KubeVersion)
	b.target.Settings.Helm, b.target.Namespace, b.lacks = c.settings, c.settings.Namespace, c.lacks
	return b
}

// listAPIs returns the custom APIs that the tree defines or uses so far, in the forms
// that charts look for in .Capabilities.
func (t *tree) listAPIs() []string {
	if t.apisOf == len(t.objects) {
		return t.apis
	}
	var apis []string
	for key, d := range t.objects {
		if strings.Contains(key.Group, ".") && !api.Definition.Is(d.Object) {
			apis = append(apis, d.Object.APIVersion(), d.Object.APIVersion()+"/"+key.Kind)
		} else if api.Definition.Is(d.Object) {
			spec := d.Origin.Value().Get("spec")
			for _, version := range spec.Get("versions").Items {
				name := spec.Get("group").Text + "/" + version.Get("name").Text
				apis = append(apis, name, name+"/"+spec.Get("names", "kind").Text)
			}
		}
	}
	slices.Sort(apis)
	t.apis, t.apisOf = slices.Compact(apis), len(t.objects)
	return t.apis
}

// findDownload sets the path of a chart of another repository.
func (r *resolution) findDownload(c *chart, request lockfile.Request, at lang.Value) bool {
	request.Repository = strings.TrimRight(request.Repository, "/")
	if request.Constraint == "*" {
		request.Constraint = ""
	}
	switch {
	case lang.HasUnknown(request.String()):
		r.skip(at, "its chart depends on an unknown variable", "")
		return false
	case strings.Contains(request.String(), "${"):
		r.skip(at, "its chart "+request.String()+" has a variable, and no Kustomization substitutes it", "")
		return false
	case request.Repository == "" || request.Name == "":
		r.fail(at, "its chart has no name or no repository", "set both")
		return false
	}
	pos := r.describe("", at.Pos, "", "").Pos
	r.charts = append(r.charts, lockfile.Use{Request: request, Pos: pos})
	lock, err := r.tree.readLock()
	if err == nil {
		c.path, err = tool.FindDownload(r.tree.newReader(), lock, lockfile.Use{Request: request, Pos: pos})
	}
	r.errors = append(r.errors, diag.From(err)...)
	return err == nil
}

// addValuesFile adds a file of the repository.
func (r *resolution) addValuesFile(c *chart, name string, at lang.Value) {
	switch inside, ok := r.mapPath(name); {
	case !ok:
		r.omitValues(c, at, name+", which is outside of the module root")
	case r.exists(inside):
		c.settings.Values, r.accounted = append(c.settings.Values, inside), append(r.accounted, inside)
	case !c.overrides.IgnoreMissingValues:
		r.fail(at, "the values file "+cleanPath(name)+" does not exist", r.suggestPath(inside))
	}
}

func (r *resolution) omitValues(c *chart, at lang.Value, what string) {
	c.lacks = append(c.lacks, what)
	r.warnings = append(r.warnings, r.describe(lang.CodeNotFollowed, at.Pos, "the chart is rendered without the values of "+what, ""))
}

// addInlineValues adds the values in a string.
func (r *resolution) addInlineValues(c *chart, text lang.Value, isSecret bool) {
	file, _ := lang.ReadSource(r.tree.FS, text.Pos.File) // without it, positions are those of the string
	documents, warnings, err := yaml.NewEmbedded(text, file).ParseValues()
	r.warnings = append(r.warnings, warnings...)
	for _, d := range diag.From(err) {
		if isSecret { // the message may quote it
			d = diag.Diagnostic{Code: d.Code, Pos: d.Pos, Message: "the chart values in the Secret are not valid YAML"}
		}
		r.errors = append(r.errors, d)
	}
	for _, v := range documents {
		if isSecret {
			v = maskSecret("", v)
		}
		if v.Kind != lang.Object {
			r.fail(v, "chart values must be an object", "")
			continue
		}
		c.overrides.Values = append(c.overrides.Values, v)
	}
}

// escapeParameter makes helm's --set take some characters literally.
func escapeParameter(value, special string) string {
	var b strings.Builder
	for _, r := range value {
		if strings.ContainsRune(special, r) {
			b.WriteByte('\\')
		}
		b.WriteRune(r)
	}
	return b.String()
}
