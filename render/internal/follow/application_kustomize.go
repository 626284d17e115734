package follow

import (
	"cmp"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/yaml"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/internal/appset"
)

// addApplicationKustomization builds a directory with kustomize.
func (r *resolution) addApplicationKustomization(source lang.Value, dir string) {
	options := source.Get("kustomize")
	name := findKustomizationFile(r.tree.FS, dir)
	if name == "" {
		r.fail(options, dir+" has no kustomization.yaml", "add one, or remove the kustomize options")
		return
	}

	var file lang.Value
	data, _ := lang.ReadSource(r.tree.FS, name) // the build reports these errors
	if documents, _ := yaml.Parse(name, data); len(documents) > 0 {
		file = documents[0]
	}
	r.checkKustomizeEdits(options, file)

	fields := dropListedComponents(r.readKustomizeOptions(source, dir), file)
	b := r.addBuild(dir, render.Kustomize, lang.Overrides{Kustomizations: []lang.Value{fields}})
	charts := &b.target.Settings.Helm
	charts.KubeVersion = cmp.Or(options.Get("kubeVersion").Text, charts.KubeVersion)
	charts.APIVersions = listTexts(options.Get("apiVersions"))

	if source.Get("plugin").Kind == lang.Object { // a plugin runs kustomize with options of its own
		b.isUnrestricted = func() bool { return true }
		return
	}
	r.applyBuildOptions(b, file)
}

// checkKustomizeEdits reports the options that kustomize edit refuses to add to a file.
func (r *resolution) checkKustomizeEdits(options, file lang.Value) {
	requireForce := func(field, force string, existing lang.Value) {
		for _, f := range options.Get(field).Fields {
			if _, ok := existing.Field(f.Name); ok && !isTrue(options.Get(force)) {
				r.fail(f.Value, "the kustomization already sets "+f.Name+", so Argo CD cannot add it", "set "+force+": true")
			}
		}
	}
	requireForce("commonAnnotations", "forceCommonAnnotations", file.Get("commonAnnotations"))

	includesTemplates := isTrue(options.Get("labelIncludeTemplates"))
	switch {
	case len(options.Get("commonLabels").Fields) == 0:
	case isTrue(options.Get("labelWithoutSelector")):
		for _, labels := range file.Get("labels").Items {
			if !isTrue(labels.Get("includeSelectors")) && isTrue(labels.Get("includeTemplates")) == includesTemplates {
				requireForce("commonLabels", "forceCommonLabels", labels.Get("pairs"))
				break
			}
		}
	case includesTemplates:
		r.fail(options.Get("labelIncludeTemplates"), "labelIncludeTemplates needs labelWithoutSelector", "set both, or neither")
	default:
		requireForce("commonLabels", "forceCommonLabels", file.Get("commonLabels"))
	}
}

// dropListedComponents leaves out the components that a file has already, as kustomize
// edit does.
func dropListedComponents(fields, file lang.Value) lang.Value {
	components, ok := fields.Field("components")
	if !ok {
		return fields
	}

	listed := listTexts(file.Get("components"))
	components.Items = slices.DeleteFunc(slices.Clone(components.Items), func(c lang.Value) bool { return slices.Contains(listed, c.Text) })
	return fields.With("components", components)
}

// readKustomizeOptions converts a source's options to the fields of a kustomization file.
func (r *resolution) readKustomizeOptions(source lang.Value, dir string) lang.Value {
	options := source.Get("kustomize")
	options.Fields = slices.DeleteFunc(slices.Clone(options.Fields), func(f lang.Field) bool { return appset.IsZero(f.Value) })
	expand := func(pairs lang.Value) lang.Value {
		for _, f := range pairs.Fields {
			f.Value.Text = r.expandEnvironment(source, f.Value.Text)
			pairs = pairs.With(f.Name, f.Value)
		}
		return pairs
	}
	fields := r.withComponents(pickFields(options, "namePrefix", "nameSuffix", "namespace", "patches", "commonAnnotations"), options, dir)
	if isTrue(options.Get("commonAnnotationsEnvsubst")) {
		fields = fields.With("commonAnnotations", expand(options.Get("commonAnnotations")))
	}

	switch pairs := expand(options.Get("commonLabels")); {
	case len(pairs.Fields) == 0:
	case isTrue(options.Get("labelWithoutSelector")):
		labels := lang.Value{}.With("pairs", pairs)
		if include := options.Get("labelIncludeTemplates"); isTrue(include) {
			labels = labels.With("includeTemplates", include)
		}
		fields = fields.With("labels", newList(labels))
	default:
		fields = fields.With("commonLabels", pairs)
	}

	var images, replicas []lang.Value
	for _, v := range options.Get("images").Items {
		images = append(images, parseImage(r.expandEnvironment(source, v.Text), v.Pos))
	}
	for _, v := range options.Get("replicas").Items {
		count := v.Get("count") // a number or a string
		if count.Text != "" && strings.Trim(count.Text, "0123456789") == "" {
			count.Kind = lang.Number
		}
		replicas = append(replicas, pickFields(v, "name").With("count", count))
	}
	for name, items := range map[string][]lang.Value{"images": images, "replicas": replicas} {
		if len(items) > 0 {
			fields = fields.With(name, newList(items...))
		}
	}
	return fields
}

// parseImage reads [NAME=]IMAGE[:TAG][@DIGEST], the argument of kustomize edit set image.
func parseImage(text string, pos diag.Position) (image lang.Value) {
	name, rest, isRenamed := strings.Cut(text, "=")
	if !isRenamed {
		rest = text
	}
	rest, digest, _ := strings.Cut(rest, "@")
	tag := ""
	if at := strings.LastIndex(rest, ":"); at > strings.LastIndex(rest, "/") {
		rest, tag = rest[:at], rest[at+1:]
	}
	if !isRenamed {
		name, rest = rest, ""
	}
	for field, value := range map[string]string{"name": name, "newName": rest, "newTag": tag, "digest": digest} {
		if value != "" {
			image = image.With(field, lang.Value{Kind: lang.String, Text: value, Pos: pos})
		}
	}
	return image
}
