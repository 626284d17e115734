package tool

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// variableUse also matches the escape "$$", so that what follows it is no variable.
var variableUse = regexp.MustCompile(`\$\$|\$\{#?([_a-zA-Z]\w*)`)

func isExempt(document lang.Value) bool {
	metadata := document.Get("metadata")
	return metadata.Get("labels", substituteKey).Text == "disabled" || metadata.Get("annotations", substituteKey).Text == "disabled"
}

// FindVariables returns the variables that Flux would substitute in a document, each
// with the position of the first key or value that uses it.
func FindVariables(document lang.Value) map[string]diag.Position {
	if isExempt(document) {
		return nil
	}

	uses := map[string]diag.Position{}
	scan := func(text string, pos diag.Position) {
		for _, m := range variableUse.FindAllStringSubmatch(text, -1) {
			if name := m[1]; name != "" {
				uses[name] = cmp.Or(uses[name], pos)
			}
		}
	}
	for _, v := range document.All() {
		scan(v.Text, v.Pos)
		for _, f := range v.Fields {
			scan(f.Name, f.Pos)
		}
	}
	return uses
}

// warnOfUnusedVariables reports the definitions that no document uses. The Path of a
// warning is the variable's name, as a field.
func (b *builder) warnOfUnusedVariables(output []printed) {
	variables := b.request.Overrides.Variables
	if variables == nil || len(variables.Definitions) == 0 || len(b.omitted) > 0 {
		return
	}

	uses := map[string]diag.Position{}
	hasCiphertext := false // which may use any variable
	for _, d := range output {
		hasCiphertext = hasCiphertext || strings.Contains(d.text, "ENC[")
		if strings.Contains(d.text, "${") {
			maps.Copy(uses, FindVariables(d.Value))
		}
	}
	unset := slices.DeleteFunc(slices.Sorted(maps.Keys(uses)), func(name string) bool {
		_, isSet := variables.Values[name]
		return isSet
	})

	for _, v := range variables.Definitions {
		if _, isUsed := uses[v.Name]; isUsed {
			continue
		}
		near := ""
		if find := b.request.Charts.FindNearest; find != nil {
			near = find(v.Name, unset)
		}

		hint := "remove it, or use it as ${" + v.Name + "}"
		switch {
		case near != "":
			hint = fmt.Sprintf("did you mean %q?", near)
		case v.MayBeUnused || hasCiphertext:
			continue
		case len(unset) > 0:
			hint = "remove it, or rename it to a variable that is not set: " + lang.Instead(unset, v.Name)
		}
		b.reader.Warn(diag.Diagnostic{
			Code: lang.CodeUnused, Pos: v.Pos, Path: lang.JoinField("", v.Name),
			Message: "nothing that the Kustomization builds uses this variable", Hint: hint,
		})
	}
}
