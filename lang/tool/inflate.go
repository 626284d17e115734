package tool

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/lockfile"
	source "github.com/writ-dev/writ/lang/yaml"
)

// ListInflatedCharts returns the charts that a kustomization file takes from repositories.
func ListInflatedCharts(r *lang.Reader, file string) (uses []lockfile.Use) {
	data, _ := r.ReadFile(file) // building reports these errors
	documents, _ := source.Parse(file, data)
	for _, k := range documents {
		for _, item := range k.Get("helmCharts").Items {
			if dir, use := findInflatedChart(r, file, k, item); dir == "" {
				uses = append(uses, use)
			}
		}
	}
	return uses
}

// findInflatedChart returns the directory of an item of helmCharts, or else its download.
func findInflatedChart(r *lang.Reader, file string, k, item lang.Value) (dir string, use lockfile.Use) {
	name, repository, version := item.Get("name").Text, item.Get("repo").Text, item.Get("version").Text
	dir = path.Join(path.Dir(file), cmp.Or(k.Get("helmGlobals", "chartHome").Text, "charts"))
	if repository != "" && version != "" {
		dir = path.Join(dir, name+"-"+version)
	}
	dir = path.Join(dir, name)
	if _, err := r.ReadFile(path.Join(dir, "Chart.yaml")); err == nil || repository == "" {
		return dir, use
	}
	return "", lockfile.Use{Repository: strings.TrimRight(repository, "/"), Name: name, Constraint: version, Pos: item.Pos}
}

// inflateCharts does what kustomize build --enable-helm would, but offline: it replaces
// helmCharts by resources with the charts' output.
func (b *builder) inflateCharts(ctx context.Context, file string, k lang.Value) (lang.Value, error) {
	if err := b.validateCharts(k.Get("helmCharts")); err != nil {
		return k, err
	}
	resources := lang.Value{Kind: lang.List}
	for i, item := range k.Get("helmCharts").Items {
		if b.request.Overrides.IsFlux {
			return k, diag.List{{Code: codeFailed, Pos: item.Pos, Message: "Flux does not render helmCharts", Hint: "use a HelmRelease"}}
		}
		c, err := b.readInflatedChart(file, k, item)
		if problems := diag.From(err); len(problems) > 0 && problems[0].Code == lockfile.Code {
			b.missingCharts = append(b.missingCharts, problems...)
			continue
		}
		if err != nil {
			return k, err
		} else if b.isListing() {
			continue
		}
		both, err := RenderChart(ctx, b.reader, c)
		if err != nil {
			return k, err
		}
		ref := fmt.Sprintf("writ-chart-%d.yaml", i)
		name := path.Join(path.Dir(file), ref)
		if err := b.writeFile(path.Join(moduleDir, name), joinDocuments(both[0])); err != nil {
			return k, fmt.Errorf("write the chart's output: %w", err)
		}
		b.addResources(both[0])
		b.inflated[name], resources.Items = true, append(resources.Items, lang.NewString(ref))
	}
	return mergeKustomization(k.Without("helmCharts"), lang.Value{}.With("resources", resources)), nil
}

// validateCharts lets kustomize decode the items of helmCharts.
func (b *builder) validateCharts(charts lang.Value) error {
	if b.isListing() || charts.Kind == lang.Null {
		return nil
	}

	problems := decodeKustomization(lang.Value{}.With("helmCharts", charts).AppendJSON(nil), charts.Pos)
	isInvalid := problems != nil
	for _, item := range charts.Items {
		for _, f := range item.Fields {
			if isInvalid && (strings.Contains(problems[0].Message, `"`+f.Name+`"`) || strings.Contains(problems[0].Message, "."+f.Name+" ")) {
				problems[0].Pos = f.Pos
			} else if f.Name == "valuesMerge" && !slices.Contains([]string{"", "merge", "override", "replace"}, f.Value.Text) {
				return diag.Errorf(f.Pos, codeFailed, "valuesMerge must be merge, override or replace")
			}
		}
	}
	return problems.Err()
}

// readInflatedChart converts an item of helmCharts.
func (b *builder) readInflatedChart(file string, k, item lang.Value) (c Chart, err error) {
	isSet := func(name string) bool { return item.Get(name).Text == "true" }
	c = b.request.Charts
	c.SkipTests, c.NoHooks, c.Overrides = isSet("skipTests"), isSet("skipHooks"), &lang.Overrides{Pos: item.Pos}
	c.Settings.Release = cmp.Or(item.Get("releaseName").Text, "release-name")
	if name := item.Get("nameTemplate"); strings.Contains(name.Text, "{{") {
		b.reader.Warn(diag.Diagnostic{Code: lang.CodeNotFollowed, Pos: name.Pos, Message: "nameTemplate is not evaluated", Hint: "set releaseName instead"})
	} else if name.Text != "" {
		c.Settings.Release = name.Text
	}
	c.Settings.Namespace = cmp.Or(item.Get("namespace").Text, k.Get("namespace").Text)
	c.Settings.KubeVersion, c.Settings.SkipCRDs = cmp.Or(item.Get("kubeVersion").Text, c.Settings.KubeVersion), !isSet("includeCRDs")
	c.Settings.APIVersions = append([]string(nil), c.Settings.APIVersions...)
	for _, v := range item.Get("apiVersions").Items {
		c.Settings.APIVersions = append(c.Settings.APIVersions, v.Text)
	}
	addFile := func(ref lang.Value) {
		var text []byte
		if err == nil && ref.Text != "" {
			_, text, err = b.copyReference(context.Background(), file, ref.Text)
		}
		if err == nil {
			var documents []lang.Value
			var warnings diag.List
			documents, warnings, err = source.ParseValues(path.Join(path.Dir(file), ref.Text), text)
			b.reader.Warn(warnings...)
			c.Overrides.Values = append(c.Overrides.Values, documents...)
		}
	}
	inline, mode := item.Get("valuesInline"), item.Get("valuesMerge").Text
	if mode != "replace" || inline.Kind != lang.Object {
		addFile(item.Get("valuesFile"))
	}
	if inline.Kind == lang.Object && mode == "merge" { // the file takes precedence
		c.prefersDefaults = item.Get("valuesFile").Text == ""
		c.Overrides.Values = append([]lang.Value{inline}, c.Overrides.Values...)
	} else if inline.Kind == lang.Object {
		c.Overrides.Values = append(c.Overrides.Values, inline)
		if mode != "replace" {
			for i, v := range c.Overrides.Values {
				c.Overrides.Values[i] = omitNulled(v, inline)
			}
		}
	}
	for _, ref := range item.Get("additionalValuesFiles").Items {
		addFile(ref)
	}
	if err != nil {
		return c, locateReference(err, file, item, item.Get("valuesFile").Text)
	}
	var use lockfile.Use
	if c.Path, use = findInflatedChart(b.reader, file, k, item); c.Path != "" && !fs.ValidPath(c.Path) {
		return c, lang.Failure(item.Pos, c.Path, lang.ErrOutside)
	} else if c.Path != "" || b.isListing() {
		return c, nil
	}
	lock, err := lockfile.Read(b.reader)
	if err == nil {
		c.Path, err = FindDownload(b.reader, lock, use)
	}
	return c, err
}

// omitNulled removes the fields that are null in inline. kustomize consumes these nulls
// when it merges values, so the chart's defaults apply.
func omitNulled(values, inline lang.Value) lang.Value {
	for _, f := range inline.Fields {
		if f.Value.Kind == lang.Null {
			values = values.Without(f.Name)
		} else if inner, ok := values.Field(f.Name); ok {
			values = values.With(f.Name, omitNulled(inner, f.Value))
		}
	}
	return values
}
