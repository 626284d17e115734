package compare

import (
	"encoding/json"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/writ-dev/writ/apply/review"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/project"
)

// ignoreRule is an entry of an Argo CD Application's ignoreDifferences.
type ignoreRule struct {
	Group, Kind, Name, Namespace    string
	JSONPointers, JQPathExpressions []string
}

func (r ignoreRule) matches(k object.Key) bool {
	isGroup, _ := path.Match(r.Group, k.Group) // an invalid pattern matches nothing
	isKind, _ := path.Match(r.Kind, k.Kind)
	isName := r.Name == "" || r.Name == k.Name
	isNamespace := r.Namespace == "" || r.Namespace == k.Namespace
	return isGroup && isKind && isName && isNamespace
}

// ignoredField is a field that a rule names.
type ignoredField struct {
	// written is the pointer or the expression.
	written string
	// steps are field names and list indexes. everyItem stands for all items of a list.
	steps []string
	// isExact is false if the expression selects only an unknown part of the field.
	isExact bool
}

const everyItem = "[]"

func (r ignoreRule) listFields() (fields []ignoredField) {
	unescape := strings.NewReplacer("~1", "/", "~0", "~")
	for _, pointer := range r.JSONPointers {
		field := ignoredField{written: pointer, isExact: true}
		for step := range strings.SplitSeq(strings.TrimPrefix(pointer, "/"), "/") {
			field.steps = append(field.steps, unescape.Replace(step))
		}
		fields = append(fields, field)
	}

	for _, expression := range r.JQPathExpressions {
		fields = append(fields, parseJQPath(expression))
	}
	return fields
}

// jqStep matches .name, ."name", ["name"], [0] or [], each of which may be optional.
var jqStep = regexp.MustCompile(`^(?:\.([A-Za-z_]\w*)|\."([^"\\]*)"|\.?\["([^"\\]*)"\]|\.?\[(\d+)\]|\.?(\[\]))\??`)

// parseJQPath reads the plain path with which an expression starts. Writ does not run jq.
func parseJQPath(expression string) ignoredField {
	field := ignoredField{written: expression}
	rest := strings.TrimSpace(expression)
	for m := jqStep.FindStringSubmatch(rest); m != nil; m = jqStep.FindStringSubmatch(rest) {
		field.steps = append(field.steps, strings.Join(m[1:], ""))
		rest = rest[len(m[0]):]
	}

	field.isExact = rest == ""
	return field
}

// formatValuesAt returns the JSON of the parts of a value that the steps lead to.
func formatValuesAt(v lang.Value, steps []string) (values []string) {
	if len(steps) == 0 {
		return []string{string(v.AppendJSON(nil))}
	}

	for _, f := range v.Fields {
		if steps[0] == everyItem || steps[0] == f.Name {
			values = append(values, formatValuesAt(f.Value, steps[1:])...)
		}
	}
	for i, item := range v.Items {
		if steps[0] == everyItem || steps[0] == strconv.Itoa(i) {
			values = append(values, formatValuesAt(item, steps[1:])...)
		}
	}
	return values
}

// listIgnoredChanges returns a risk for each changed field that an Argo CD Application ignores.
func (c *comparison) listIgnoredChanges() (risks []review.Risk) {
	for _, name := range slices.Sorted(maps.Keys(c.parts)) {
		p := c.parts[name]
		if !p.mayBeDeployed() || p.isSecondCopy() {
			continue
		}

		for _, b := range p.after {
			rules := readIgnoreRules(b.EntryPoint)
			if len(rules) == 0 {
				continue
			}

			p.indexObjects()
			for _, d := range b.Bundle.Documents {
				old := p.oldOwners[d.Object.Key()]
				if old == nil {
					continue // a new object is created whole
				}

				for _, field := range findChangedFields(rules, old.document.Object, d.Object) {
					risks = append(risks, c.describeIgnoredChange(name, b, d, field))
				}
			}
		}
	}
	return risks
}

func readIgnoreRules(entryPoint object.Object) []ignoreRule {
	if entryPoint.IsZero() || entryPoint.Kind() != "Application" {
		return nil
	}

	var decoded struct {
		Spec struct{ IgnoreDifferences []ignoreRule }
	}
	_ = json.Unmarshal(entryPoint.JSON(), &decoded) // validation reports a wrong type
	return decoded.Spec.IgnoreDifferences
}

// findChangedFields returns the ignored fields that differ.
func findChangedFields(rules []ignoreRule, old, next object.Object) []ignoredField {
	var fields []ignoredField
	for _, rule := range rules {
		if rule.matches(next.Key()) {
			fields = append(fields, rule.listFields()...)
		}
	}
	if len(fields) == 0 {
		return nil
	}

	before, _ := lang.ParseJSON("", old.JSON()) // both are canonical JSON
	after, _ := lang.ParseJSON("", next.JSON())
	return slices.DeleteFunc(fields, func(field ignoredField) bool {
		return slices.Equal(formatValuesAt(before, field.steps), formatValuesAt(after, field.steps))
	})
}

func (c *comparison) describeIgnoredChange(environment string, b project.Build, d render.Document, field ignoredField) review.Risk {
	verb := "changes "
	if !field.isExact {
		verb = "may change "
	}

	consequence := "such a change starts no sync, and takes effect with the next sync"
	if slices.Contains(readApplyPolicy(b.EntryPoint).SyncPolicy.SyncOptions, "RespectIgnoreDifferences=true") {
		consequence = "with RespectIgnoreDifferences=true, Argo CD does not apply such a change"
	}

	return review.Risk{
		Category:    review.IgnoredChange,
		Environment: environment, Key: d.Object.Key(), Pos: c.next.relocate(d.Origin.Pos), Release: b.NameOwner(),
		Text: verb + field.written + ", which " + b.NameOwner() + " lists in ignoreDifferences",
		Gate: consequence,
	}
}
