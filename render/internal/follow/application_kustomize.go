package follow

import (
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// readKustomizeOptions converts a source's options to the fields of a kustomization file.
func (r *resolution) readKustomizeOptions(source lang.Value, dir string) lang.Value {
	options := source.Get("kustomize")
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
	if pairs := options.Get("commonLabels"); len(pairs.Fields) > 0 {
		labels := lang.Value{}.With("pairs", expand(pairs))
		for name, isSet := range map[string]bool{"includeSelectors": !isTrue(options.Get("labelWithoutSelector")), "includeTemplates": isTrue(options.Get("labelIncludeTemplates"))} {
			if isSet {
				labels = labels.With(name, lang.Value{Kind: lang.Bool, Text: "true"})
			}
		}
		fields = fields.With("labels", newList(labels))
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
