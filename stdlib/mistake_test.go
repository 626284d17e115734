package stdlib_test

import (
	"fmt"
	"os"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/writ-dev/writ/render/frontend"

	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
)

// marker ends the line at which a finding is expected.
const marker = "// here"

const (
	cueFile     = "a.cue"
	jsonnetFile = "a.jsonnet"
)

// style is a way to give the field LABEL: VALUE to the library.
type style struct{ name, file, template string }

var styles = []style{
	{"unified", cueFile, "web: app.#DEFINITION & {OTHERS\nLABEL: VALUE}"},
	{"embedded", cueFile, "web: {app.#DEFINITION, OTHERS\nLABEL: VALUE}"},
	{"definition", cueFile, "#Ours: {app.#DEFINITION, team?: string}\nweb: #Ours & {OTHERS\nLABEL: VALUE}"},
	{"environment", cueFile, "_set: (app.#Environment & {name: \"prod\", all: OPTION: null, of: prod: {\nLABEL: VALUE}}).value\nweb: app.#DEFINITION & {OTHERS OPTION: _set[OPTION]}"},
	{"direct", jsonnetFile, "{web: writ.FUNCTION('a', {OTHERS\nLABEL: VALUE})}"},
	{"mixin", jsonnetFile, "local base = {OTHERS};\n{web: writ.FUNCTION('a', base {\nLABEL: VALUE})}"},
	{"function", jsonnetFile, "local ours(name, spec) = writ.FUNCTION(name, {OTHERS} + spec);\n{web: ours('a', {\nLABEL: VALUE})}"},
	{"environment", jsonnetFile, "local set = writ.environment('prod', {OPTION: null}, {prod: {\nLABEL: VALUE}});\n{web: writ.FUNCTION('a', {OTHERS OPTION: set[OPTION]})}"},
}

func (s style) writeProgram(o option, name, value string) string {
	if s.file == jsonnetFile {
		o.others = strings.Replace(o.others, `"name": "a", `, "", 1)
	}

	label, text := o.writeField(name, value)
	return strings.NewReplacer(
		"app.#DEFINITION", o.pkg+".#"+o.definition,
		"FUNCTION", strings.ToLower(o.definition[:1])+o.definition[1:],
		"OTHERS", o.others,
		"OPTION", fmt.Sprintf("%q", o.path[0]),
		"LABEL", fmt.Sprintf("%q", label),
		"VALUE", text,
	).Replace(s.template)
}

// renderProgram imports the library on the program's first line.
func renderProgram(t *testing.T, file, program string) (*render.Bundle, error) {
	switch {
	case file == jsonnetFile:
		program = "local writ = import 'writ.libsonnet'; " + program
	case strings.Contains(program, "app.#"):
		program = `import "writ.dev/app", ` + program
	}
	if strings.Contains(program, "blueprint.#") {
		program = `import "writ.dev/blueprint", ` + program
	}

	fsys := fstest.MapFS{file: {Data: []byte(program)}}
	return frontend.Render(t.Context(), render.Options{FS: fsys, Entry: file, Evaluators: evaluators})
}

// typeExpression matches what only CUE's types and the library's internals contain.
var typeExpression = regexp.MustCompile(`=~|\.\.\.| \| |_\|_|#[A-Z]|[?!]:|mismatched types|interpolation|disjunction`)

// listFindings returns those of the first stage that has any: evaluation, rendering or checks.
func listFindings(t *testing.T, file, program string) diag.List {
	b, err := renderProgram(t, file, program)
	if err == nil {
		err = b.Warnings.Err()
	}
	if err == nil {
		_, err = check.Bundle(t.Context(), b, check.Options{Target: check.Kubernetes})
	}
	if err == nil {
		return nil
	}
	return diag.From(err)
}

// mistake is a program that must have one finding, which is at marker and contains want.
type mistake struct{ file, program, want string }

func (m mistake) checkFindings(t *testing.T, found diag.List) {
	t.Helper()

	if len(found) != 1 {
		t.Errorf("%d findings: %q in %q", len(found), found.Error(), m.program)
		return
	}

	before, _, _ := strings.Cut(m.program, marker)
	line := 1 + strings.Count(before, "\n")
	d := found[0]
	switch text := d.Path + ": " + d.Message + "; " + d.Hint; {
	case d.Pos.File != m.file || d.Pos.Line != line:
		t.Errorf("not at line %d: %q in %q", line, d.Error(), m.program)
	case typeExpression.MatchString(d.Message) && !strings.HasPrefix(d.Message, "undefined field: #"):
		t.Errorf("a type expression: %q in %q", text, m.program)
	case d.Code == "UnknownField": // the library copied the field, and the hint is the schema's
	case !strings.Contains(strings.ReplaceAll(text, `"`, ""), m.want):
		t.Errorf("no %q: %q in %q", m.want, text, m.program)
	}
}

func expectFinding(t *testing.T, file, program, want string) {
	t.Helper()
	mistake{file, program, want}.checkFindings(t, listFindings(t, file, program))
}

// checkTogether evaluates CUE programs as the fields of one, because loading the library
// takes most of the time. It returns the mistakes whose findings were masked by others.
func checkTogether(t *testing.T, mistakes []mistake) (masked []mistake) {
	const linesEach = 10

	var program strings.Builder
	for i, m := range mistakes {
		padding := strings.Repeat("\n", linesEach-strings.Count(m.program, "\n"))
		fmt.Fprintf(&program, "m%d: {%s}%s", i, m.program, padding)
	}

	found := make([]diag.List, len(mistakes))
	for _, d := range listFindings(t, cueFile, program.String()) {
		if d.Pos.File != cueFile || !strings.HasPrefix(d.Code, "CUE") {
			return mistakes
		}
		i := (d.Pos.Line - 1) / linesEach
		d.Pos.Line -= i * linesEach
		found[i] = append(found[i], d)
	}

	for i, m := range mistakes {
		if len(found[i]) == 0 {
			masked = append(masked, m)
		} else {
			m.checkFindings(t, found[i])
		}
	}
	return masked
}

func (s style) listMistakes(options []option) (mistakes []mistake) {
	for _, o := range options {
		isOnlyInCUE := o.path[0] == "name" || o.path[0] == "compat"
		if s.file == jsonnetFile && isOnlyInCUE {
			continue
		}

		misspelt := o.Name[:1] + o.Name
		wrong := "true"
		if o.sample == "true" {
			wrong = "7"
		}
		mistakes = append(mistakes,
			mistake{s.file, s.writeProgram(o, misspelt, o.sample), "did you mean " + o.Name + "?"},
			mistake{s.file, s.writeProgram(o, o.Name, wrong), "not " + wrong})
	}
	return mistakes
}

func selectQuarter(all []option, turn int) (options []option) {
	for i := turn % 4; i < len(all); i += 4 {
		options = append(options, all[i])
	}
	return options
}

// Jsonnet stops at the first error and then loads the library again. So its four styles
// take turns at the options, unless WRIT_FULL is set.
func TestMistakeInEveryOption(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	defer debug.SetGCPercent(debug.SetGCPercent(800))

	all := listOptions(t)
	for i, s := range styles {
		options := all
		if s.file == jsonnetFile && os.Getenv("WRIT_FULL") == "" {
			options = selectQuarter(all, i)
		}

		t.Run(s.file+"-"+s.name, func(t *testing.T) {
			for mistakes := range slices.Chunk(s.listMistakes(options), 30) {
				if s.file == cueFile {
					mistakes = checkTogether(t, mistakes)
				}
				for _, m := range mistakes {
					expectFinding(t, m.file, m.program, m.want)
				}
			}
		})
	}
}

// writeCall returns a Jsonnet program that passes an option as a named argument.
func writeCall(o option, name, value string) string {
	function := "blueprint." + strings.ToLower(o.definition)
	others := ""
	if o.definition == "Secret" {
		function = "secret"
		others = map[string]string{"name": "keys=['a'],", "keys": "name='a',"}[o.Name]
	}
	return fmt.Sprintf("{web:\nwrit.%s(%s %s=%s), %s\n}", function, others, name, value, marker)
}

func TestMistakeInSecretsAndBlueprints(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	options := listParameterOptions(t)

	// A #Secret renders nothing, and a program needs a document.
	const document = "\n" + `other: {apiVersion: "v1", kind: "ConfigMap", metadata: name: "a"}`
	for _, s := range styles {
		if s.file != cueFile {
			continue
		}
		for _, m := range s.listMistakes(options) {
			expectFinding(t, m.file, m.program+document, m.want)
		}
	}

	for _, o := range options {
		misspelt := o.Name[:1] + o.Name
		expectFinding(t, jsonnetFile, writeCall(o, misspelt, o.sample), "did you mean "+o.Name+"?")
		expectFinding(t, jsonnetFile, writeCall(o, o.Name, "true"), "not true")
	}
}
