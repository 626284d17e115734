package tool

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/fluxcd/pkg/envsubst"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	source "github.com/writ-dev/writ/lang/yaml"
)

const (
	codeVariable = "TOOL006"

	// substituteKey is the label or annotation that exempts a document.
	substituteKey = "kustomize.toolkit.fluxcd.io/substitute"
	escapeHint    = "write $${NAME} for text that is not a variable, or annotate the object with " + substituteKey + ": disabled"
)

// substituteVariables does what Flux does after a build: it replaces ${NAME} in the
// YAML text of each document, so a value can change its type.
func substituteVariables(r *lang.Reader, output []printed, o lang.Overrides) ([]lang.Value, error) {
	documents := listValues(output)
	if o.Variables == nil {
		return documents, nil
	}
	var problems diag.List
	var unknown []string
	for i, d := range output {
		if !strings.Contains(d.text, "$") || isExempt(d.Value) {
			continue
		}
		text, undefined, err := expandVariables(d.text, o.Variables.Values)
		if err != nil {
			problems = append(problems, diag.Diagnostic{Code: codeVariable, Pos: locateBadVariable(r, d.Value), Object: nameDocument(d.Value), Message: "variable substitution fails: " + err.Error(), Hint: escapeHint})
			continue
		}
		if documents[i], err = parseDocument(text); err != nil { // the error may quote a secret value
			problems = append(problems, diag.Diagnostic{Code: codeVariable, Pos: d.Pos, Object: nameDocument(d.Value), Message: "is not valid YAML after variable substitution", Hint: "check the variables for characters that are special in YAML, such as ': ' or a leading '*'"})
		}
		copyPositions(&documents[i], []lang.Field{{Value: d.Value}}, d.Pos, nil)
		if len(o.Variables.Missing) > 0 {
			unknown = append(unknown, undefined...)
			continue
		}
		for _, name := range undefined {
			r.Warn(diag.Diagnostic{
				Code: codeVariable, Cause: diag.UndefinedVariable, Pos: locateVariable(r, d.Value, name), Object: nameDocument(d.Value),
				Message: "the variable " + name + " is not defined",
				Notes:   []diag.Note{{Pos: o.Pos, Text: "this defines " + cmp.Or(lang.Instead(slices.Sorted(maps.Keys(o.Variables.Values)), name), "no variables")}},
				Hint:    "define it under spec.postBuild, or give it a default, as in ${" + name + ":=value}; " + escapeHint,
			})
		}
	}
	if slices.Sort(unknown); len(unknown) > 0 {
		r.Warn(diag.Diagnostic{
			Code: lang.CodeNotFollowed, Pos: o.Pos,
			Message: fmt.Sprintf("the values of %s are not checked: the repository has no %s", strings.Join(slices.Compact(unknown), ", "), strings.Join(o.Variables.Missing, " or ")),
		})
	}
	return documents, problems.Err()
}

// expandVariables treats the variables that have neither a value nor a default as
// unknown, and returns their names.
func expandVariables(text string, values map[string]string) (_ string, undefined []string, err error) {
	defer func() {
		if r := recover(); r != nil { // envsubst does not check the bounds of ${NAME:1:-9}
			err = fmt.Errorf("%v", r)
		}
	}()
	template, err := envsubst.Parse(text)
	if err != nil {
		return "", nil, err
	}
	for {
		last := ""
		text, err = template.Execute(func(name string) (string, bool) {
			if last = name; slices.Contains(undefined, name) {
				return lang.NewUnknown(name), true
			}
			value, ok := values[name]
			return value, ok
		})
		if _, defined := values[last]; err == nil || defined || slices.Contains(undefined, last) {
			return text, undefined, err
		}
		undefined = append(undefined, last)
	}
}

// locateVariable returns the first use of a variable in a document.
func locateVariable(r *lang.Reader, document lang.Value, name string) diag.Position {
	use := regexp.MustCompile(`(?:^|[^$])(\$\{#?` + regexp.QuoteMeta(name) + `)\W`)
	return locateLine(r, document, func(line string) int {
		if m := use.FindStringSubmatchIndex(line); m != nil {
			return m[2]
		}
		return -1
	})
}

// locateBadVariable returns the first line of a document that envsubst rejects.
func locateBadVariable(r *lang.Reader, document lang.Value) diag.Position {
	return locateLine(r, document, func(line string) int {
		if _, _, err := expandVariables(line, nil); err != nil {
			return strings.Index(line, "$")
		}
		return -1
	})
}

// locateLine returns the position of the first key, or line of a string, in which find
// returns an offset. Without one it returns that of the document.
func locateLine(r *lang.Reader, document lang.Value, find func(line string) int) diag.Position {
	for _, v := range document.All() {
		for _, f := range v.Fields {
			if find(f.Name) >= 0 {
				return f.Pos
			}
		}
		for i, line := range strings.Split(v.Text, "\n") {
			if at := find(line); at >= 0 {
				file, _ := r.ReadFile(v.Pos.File) // without it, the position is that of the string
				return source.NewEmbedded(v, file).Locate(i+1, at+1)
			}
		}
	}
	return document.Pos
}
