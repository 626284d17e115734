package appset

import (
	"cmp"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/yaml"
)

// resourcesFinalizer makes Argo CD delete an Application's objects with it.
const resourcesFinalizer = "resources-finalizer.argocd.argoproj.io"

// renderApplication returns the Application for one set of parameters.
func (x *expansion) renderApplication(template lang.Value, p parameters) (application lang.Value, err error) {
	application = template
	if len(p.values) > 0 {
		if application, err = x.renderValue(template, p); err != nil {
			return application, err
		}
	}

	newString := func(text string) lang.Value { return lang.Value{Kind: lang.String, Text: text, Pos: template.Pos} }
	preservesResources := isTrue(x.spec.Get("syncPolicy", "preserveResourcesOnDeletion"))
	if !preservesResources && IsZero(application.Get("metadata", "finalizers")) {
		finalizers := lang.Value{Kind: lang.List, Pos: template.Pos, Items: []lang.Value{newString(resourcesFinalizer)}}
		application = setField(application, "metadata", "finalizers", finalizers)
	}

	if application, err = x.applyTemplatePatch(application, p); err != nil {
		return application, err
	}

	application = setField(application, "metadata", "namespace", x.set.Get("metadata", "namespace"))
	return application.With("apiVersion", newString("argoproj.io/v1alpha1")).With("kind", newString("Application")), nil
}

// applyTemplatePatch applies a strategic merge patch, which cannot change the project.
// Of the lists that a template has, only the finalizers are merged.
func (x *expansion) applyTemplatePatch(application lang.Value, p parameters) (lang.Value, error) {
	patch, err := x.renderPatch(p)
	if err != nil || patch.Kind == lang.Null {
		return application, err
	}

	if finalizers := patch.Get("metadata", "finalizers"); finalizers.Kind == lang.List {
		for _, old := range application.Get("metadata", "finalizers").Items {
			if !hasText(finalizers, old.Text) {
				finalizers.Items = append(finalizers.Items, old)
			}
		}
		patch = setField(patch, "metadata", "finalizers", finalizers)
	}
	return setField(ApplyMergePatch(application, patch), "spec", "project", application.Get("spec", "project")), nil
}

// renderPatch returns null if there is no templatePatch, or it renders to nothing.
func (x *expansion) renderPatch(p parameters) (lang.Value, error) {
	text, err := x.renderValue(x.spec.Get("templatePatch"), p)
	if err != nil || text.Text == "" {
		return lang.Value{}, err
	}

	const hint = "check its indentation, and quote the values that it inserts"
	documents, _, err := yaml.NewEmbedded(text, x.repository.ReadSource(text.Pos)).ParseValues()
	switch {
	case err != nil:
		return lang.Value{}, newError(text, "the rendered templatePatch is not valid YAML: "+diag.From(err)[0].Message, hint)
	case len(documents) == 0:
		return lang.Value{}, nil
	case documents[0].Kind != lang.Object:
		return lang.Value{}, newError(text, "the rendered templatePatch is not an object", hint)
	}

	for _, v := range documents[0].All() {
		if at := slices.IndexFunc(v.Fields, isDirective); at >= 0 {
			return lang.Value{}, newNotFollowed(v, "its templatePatch has the directive "+v.Fields[at].Name)
		}
	}
	return documents[0], nil
}

func isDirective(f lang.Field) bool {
	name, _, _ := strings.Cut(f.Name, "/")
	return slices.Contains([]string{"$patch", "$retainKeys", "$setElementOrder", "$deleteFromPrimitiveList"}, name)
}

// setField sets a field of the metadata or the spec. Null removes it.
func setField(application lang.Value, section, name string, v lang.Value) lang.Value {
	return ApplyMergePatch(application, lang.Value{}.With(section, lang.Value{}.With(name, v)))
}

// ApplyMergePatch applies a JSON merge patch, and keeps positions.
func ApplyMergePatch(v, patch lang.Value) lang.Value {
	if patch.Kind != lang.Object {
		return patch
	}
	if v.Kind != lang.Object {
		v = lang.Value{Kind: lang.Object, Pos: patch.Pos}
	}

	for _, f := range patch.Fields {
		if f.Value.Kind == lang.Null {
			v = v.Without(f.Name)
			continue
		}
		f.Value = ApplyMergePatch(v.Get(f.Name), f.Value)
		v = putField(v, f)
	}
	return v
}

// overlayTemplate sets the fields of a generator's template that are not empty.
func overlayTemplate(base, overlay lang.Value) lang.Value {
	for _, f := range overlay.Fields {
		old, exists := base.Field(f.Name)
		if exists && IsZero(f.Value) {
			continue
		}
		if old.Kind == lang.Object && f.Name != "valuesObject" { // which is opaque to Argo CD
			f.Value = overlayTemplate(old, f.Value)
		}
		base = putField(base, f)
	}
	return base
}

// putField is Value.With, with the position of the key.
func putField(v lang.Value, f lang.Field) lang.Value {
	v = v.With(f.Name, f.Value)
	at := slices.IndexFunc(v.Fields, func(other lang.Field) bool { return other.Name == f.Name })
	v.Fields[at].Pos = cmp.Or(f.Pos, v.Fields[at].Pos, f.Value.Pos)
	return v
}

// IsZero reports whether a value is null, false, 0 or empty, which Argo CD takes for unset.
func IsZero(v lang.Value) bool {
	switch v.Kind {
	case lang.Bool:
		return v.Text == "false"
	case lang.Number:
		return v.Text == "0"
	default:
		return v.Text == "" && len(v.Items) == 0 && len(v.Fields) == 0
	}
}
