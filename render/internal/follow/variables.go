package follow

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/tool"
	"github.com/writ-dev/writ/render"
)

// codeVariable is the code that package tool has for variables.
const codeVariable = "TOOL006"

// defineVariables asks for a warning about those of some variables that are not used.
// A ConfigMap may have other readers.
func (r *resolution) defineVariables(v *lang.Variables, data lang.Value, isConfigMap bool) {
	for _, f := range data.Fields {
		// Templates for new applications repeat these names, so no setting is lost.
		isBoilerplate := slices.Contains([]string{r.doc.Object.Name(), r.namespace(), r.spec.Get("targetNamespace").Text}, f.Value.Text)
		// Flux applies defaults only if there is some variable.
		isSwitch := len(v.Values) == 1 && f.Value.Text == "true"

		v.Definitions = append(v.Definitions, lang.VariableDefinition{
			Name: f.Name, Pos: cmp.Or(f.Pos, f.Value.Pos, r.doc.Origin.Pos),
			MayBeUnused: isConfigMap || isBoilerplate || isSwitch,
		})
	}
}

// dropSharedVariableWarnings keeps the warning about a variable only if its definition
// reaches one Kustomization, and that uses it in no cluster.
func dropSharedVariableWarnings(attempts []Attempt) {
	type definition struct {
		pos  diag.Position
		path string
	}
	owners := map[definition]string{}
	isNeeded := map[definition]bool{}
	for _, a := range attempts {
		o := a.Target.Settings.Overrides
		if o == nil || o.Variables == nil {
			continue
		}

		name := a.EntryPoint.Object.Name()
		for _, v := range o.Variables.Definitions {
			key := definition{v.Pos, lang.JoinField("", v.Name)}
			owners[key] = cmp.Or(owners[key], name)
			isUnused := a.Bundle != nil && slices.ContainsFunc(a.Bundle.Warnings, func(d diag.Diagnostic) bool {
				return key == definition{d.Pos, d.Path}
			})
			isNeeded[key] = isNeeded[key] || !isUnused || owners[key] != name
		}
	}

	for _, a := range attempts {
		if a.Bundle != nil {
			a.Bundle.Warnings = slices.DeleteFunc(a.Bundle.Warnings, func(d diag.Diagnostic) bool {
				return d.Code == lang.CodeUnused && isNeeded[definition{d.Pos, d.Path}]
			})
		}
	}
}

// deferVariableErrors replaces the errors about variables by a warning, if a unit is
// followed by itself only because its parent has failed. That may add variables by a patch.
func (f *follower) deferVariableErrors(u *unit) {
	if !slices.ContainsFunc(u.tree.errors, isVariableError) {
		return
	}

	for _, other := range f.units {
		if other == u || !other.isFollowed {
			continue
		}

		if parent := other.tree.findFailedParent(u); parent != nil {
			u.tree.errors = slices.DeleteFunc(u.tree.errors, isVariableError)
			u.tree.warnings = append(u.tree.warnings, parent.describe(lang.CodeNotFollowed, diag.Position{},
				"cannot be built, so the variables of the Kustomizations below it are not checked", ""))
			return
		}
	}
}

// findFailedParent returns the Kustomization that fails to build a directory above a unit,
// for another reason than variables, or nil.
func (t *tree) findFailedParent(u *unit) *entry {
	for _, r := range t.resolved {
		for _, b := range r.builds {
			hasFailed := b.bundle == nil && !slices.ContainsFunc(b.problems, isVariableError)
			if hasFailed && r.kind == kustomization && lang.IsWithin(path.Join(t.Dir, b.target.Entry), u.entry) {
				return b.entry
			}
		}
	}
	return nil
}

// takeUndefinedVariables removes the warnings about undefined variables from a build, and returns
// them. They are errors, but the rest of the build can still be checked and compared.
func (b *build) takeUndefinedVariables() (errs diag.List) {
	if b.bundle == nil {
		return nil
	}

	var warnings diag.List
	for _, d := range b.bundle.Warnings {
		if d.Cause == diag.UndefinedVariable {
			errs = append(errs, d)
		} else {
			warnings = append(warnings, d)
		}
	}
	b.bundle.Warnings = warnings
	return errs
}

func isVariableError(d diag.Diagnostic) bool { return d.Code == codeVariable }

// maxUnsubstituted bounds the separate warnings. More have a common cause.
const maxUnsubstituted = 3

// findUnsubstituted warns of the Kustomizations that substitute nothing, although their
// documents use a variable that another one defines.
func (t *tree) findUnsubstituted() (warnings diag.List) {
	definers := map[string]*entry{}
	var plain []*build
	for _, b := range t.builds {
		if variables := b.target.Settings.Overrides.Variables; variables != nil {
			for name := range variables.Values {
				definers[name] = cmp.Or(definers[name], b.entry)
			}
		} else if b.entry.kind == kustomization {
			plain = append(plain, b)
		}
	}

	for _, b := range plain {
		warnings = append(warnings, b.findUnsubstituted(definers)...)
	}
	if len(warnings) <= maxUnsubstituted {
		return warnings
	}

	first := warnings[0]
	first.Message += fmt.Sprintf("; %d more Kustomizations lack their variables too", len(warnings)-1)
	first.Hint = "add spec.postBuild to each, or with a patch in the Kustomization that builds them"
	return diag.List{first}
}

func (b *build) findUnsubstituted(definers map[string]*entry) diag.List {
	for _, d := range b.bundle.Documents {
		// A Kustomization substitutes the variables in its own patches.
		if d.Object.Group() == kustomizeGroup || !bytes.Contains(d.Object.JSON(), []byte("${")) {
			continue
		}

		uses := tool.FindVariables(d.Origin.Value())
		for _, name := range slices.Sorted(maps.Keys(uses)) {
			other := definers[name]
			if other == nil || b.definesAtRunTime(name) {
				continue
			}

			w := b.entry.describe(codeVariable, diag.Position{}, "substitutes no variables, so ${"+name+"} is deployed as it is written",
				"add spec.postBuild, or annotate the object with "+kustomizeGroup+"/substitute: disabled")
			w.Notes = []diag.Note{
				{Pos: uses[name], Text: d.Object.Key().String() + " uses it"},
				{Pos: other.doc.Origin.Pos, Text: other.String() + " defines it"},
			}
			return diag.List{w}
		}
	}
	return nil
}

// definesAtRunTime reports whether a name also seems to be that of a variable of a
// container, a script or a dashboard.
func (b *build) definesAtRunTime(name string) bool {
	definition := regexp.MustCompile(`"` + regexp.QuoteMeta(name) + `\\?"|(\\n|[\s";])` + regexp.QuoteMeta(name) + `=`)
	return slices.ContainsFunc(b.bundle.Documents, func(d render.Document) bool {
		return d.Object.Group() != kustomizeGroup && definition.Match(d.Object.JSON())
	})
}
