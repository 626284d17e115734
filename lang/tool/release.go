package tool

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/Masterminds/semver/v3"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// getRelease returns the zero value unless Flux installs the chart.
func (f *chartFiles) getRelease() lang.FluxRelease {
	if o := f.chart.Overrides; o != nil && o.Release != nil {
		return *o.Release
	}
	return lang.FluxRelease{}
}

// editCopy changes a file of the copied chart. It returns fs.ErrNotExist if there is none.
func (f *chartFiles) editCopy(name string, edit func(content []byte) []byte) error {
	isArchive := f.file == f.chart.Path
	file := path.Join(moduleDir, f.chart.Path)
	if !isArchive {
		file = path.Join(file, name)
	}

	root, err := os.OpenRoot(f.Dir)
	if err != nil {
		return err
	}
	defer root.Close()

	data, err := root.ReadFile(file)
	if err != nil {
		return err
	}
	if !isArchive {
		return root.WriteFile(file, edit(data), 0o600)
	}

	missing := fs.ErrNotExist
	data, err = rewriteArchive(data, func(inside string, content []byte) ([]byte, error) {
		if inside != name {
			return content, nil
		}
		missing = nil
		return edit(content), nil
	})
	if err := cmp.Or(err, missing); err != nil {
		return err
	}
	return root.WriteFile(file, data, 0o600)
}

// validateTag accepts a tag that is no version, such as latest.
func (f *chartFiles) validateTag() error {
	tag := f.getRelease().Tag
	want, tagErr := semver.NewVersion(strings.ReplaceAll(tag, "_", "+"))
	have, versionErr := semver.NewVersion(f.version)
	if tagErr != nil || versionErr != nil || want.Equal(have) {
		return nil
	}

	return diag.List{{
		Code: codeFailed, Pos: f.locateChart(),
		Message: "the tag " + tag + " has version " + f.version + " of the chart, which Flux refuses", Hint: "use the tag " + f.version,
	}}
}

// setVersionMetadata leaves a missing or invalid Chart.yaml for helm to report.
func (f *chartFiles) setVersionMetadata() error {
	suffix := f.getRelease().VersionMetadata
	if suffix == "" {
		return nil
	}

	err := f.editCopy("Chart.yaml", func(content []byte) []byte {
		metadata, _ := parseDocument(string(content))
		version, err := semver.NewVersion(metadata.Get("version").Text)
		if err != nil {
			return content
		}
		plain, _, _ := strings.Cut(version.String(), "+")
		return metadata.With("version", lang.NewString(plain+"+"+suffix)).AppendJSON(nil)
	})
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// replaceDefaults writes the merged values files over the copy's values.yaml.
func (f *chartFiles) replaceDefaults(files [][]byte) error {
	merged := lang.Value{Kind: lang.Object}
	for _, text := range files {
		v, err := parseDocument(string(text))
		if err != nil {
			return diag.Errorf(f.locateChart(), codeFailed, "a file under valuesFiles is not valid YAML: %v", err)
		}
		merged = mergeValues(merged, v)
	}

	err := f.editCopy("values.yaml", func([]byte) []byte { return merged.AppendJSON(nil) })
	if errors.Is(err, fs.ErrNotExist) {
		return diag.List{{
			Code: codeFailed, Pos: f.locateChart(),
			Message: "the chart has no values.yaml, which Flux needs for valuesFiles", Hint: "add an empty values.yaml to the chart",
		}}
	}
	return err
}

// mergeValues merges maps, and replaces everything else.
func mergeValues(base, over lang.Value) lang.Value {
	for _, f := range over.Fields {
		if old := base.Get(f.Name); old.Kind == lang.Object && f.Value.Kind == lang.Object {
			f.Value = mergeValues(old, f.Value)
		}
		base = base.With(f.Name, f.Value)
	}
	return base
}

// applyPostRenderers returns what the controller deploys of a chart's documents.
func (f *chartFiles) applyPostRenderers(documents []lang.Value, output []printed) (_ []lang.Value, err error) {
	o := f.chart.Overrides
	release := f.getRelease()
	plainCRDs := findPlainCRDs(output)

	var exempt, rendered []lang.Value
	for _, d := range documents {
		isInCRDs := o.Release != nil && plainCRDs[nameDocument(d)]
		isExemptHook := release.ExemptsHooks && len(listHookEvents(d)) > 0
		switch {
		case isInCRDs && d.Get("kind").Text != "CustomResourceDefinition":
			f.reader.Warn(diag.Diagnostic{
				Code: lang.CodeDropped, Pos: d.Pos, Object: nameDocument(d),
				Message: "is in the chart's crds directory, from which Flux applies only CRDs", Hint: "move it to templates",
			})
		case isInCRDs || isExemptHook:
			exempt = append(exempt, d)
		default:
			rendered = append(rendered, d)
		}
	}

	for _, k := range o.Kustomizations {
		if rendered, err = postRender(f.reader, rendered, k, o.Pos); err != nil {
			return nil, err
		}
	}

	return slices.DeleteFunc(append(exempt, addMetadata(rendered, o.Metadata)...), func(d lang.Value) bool {
		events := listHookEvents(d)
		isEnabled := func(event string) bool { return runsHook(release, event, getName(d)) }
		return len(events) > 0 && !slices.ContainsFunc(events, isEnabled)
	}), nil
}

func runsHook(release lang.FluxRelease, event, name string) bool {
	if !strings.HasPrefix(event, "test") {
		return !slices.Contains(release.DisabledHooks, event)
	}

	isIncluded := len(release.IncludedTests) == 0 || slices.Contains(release.IncludedTests, name)
	return isIncluded && !slices.Contains(release.ExcludedTests, name)
}

// findPlainCRDs names the documents that come from a crds directory rather than a template.
// helm names the source of each document of a template, and at most the first of a CRD file.
func findPlainCRDs(output []printed) map[string]bool {
	names := map[string]bool{}
	isInCRDs := true // they come first
	for _, d := range output {
		if m := sourceComment.FindStringSubmatch(d.text); m != nil && templatePath.MatchString(m[1]) {
			isInCRDs = false
		}
		names[nameDocument(d.Value)] = isInCRDs
	}
	return names
}

func listHookEvents(document lang.Value) []string {
	events := document.Get("metadata", "annotations", hookAnnotation).Text
	return strings.Fields(strings.ReplaceAll(strings.ToLower(events), ",", " "))
}
