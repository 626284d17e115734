package unread

import (
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// InputCode is the code of an input without effect. It is also a rule of writ lint.
const InputCode = "UnusedInput"

// InputUse says what a program does with an input.
type InputUse int

// The uses of an input, from the least to the most.
const (
	// Undeclared means that the program has no such input.
	Undeclared InputUse = iota
	// Unreferenced means that the program declares the input, but never refers to it.
	Unreferenced
	// Used means that the input may reach a document.
	Used
	// Unknown means that the program has failed, or was not rendered.
	Unknown
)

// ClassifyInput returns the use of an input according to an outline.
func ClassifyInput(o lang.Outline, name string) InputUse {
	switch {
	case slices.Contains(o.Unused, name):
		return Unreferenced
	case o.Any || slices.Contains(o.Inputs, name):
		return Used
	}
	return Undeclared
}

// writtenInput is one input in the project file, with what the programs do with it.
type writtenInput struct {
	name string
	render.InputSource
	hasEffect  bool
	isDeclared bool
	// hiddenBy are the inputs that readers get instead.
	hiddenBy []render.InputSource
}

// FindInputs warns of each input in the project file that reaches no program or test in any
// environment. classify tells what the program of a target does with an input.
func (p *Project) FindInputs(classify func(t render.Target, name string) InputUse) (warnings diag.List) {
	var inputs []*writtenInput
	byPosition := map[diag.Position]map[string]*writtenInput{} // a YAML alias repeats a position

	for _, t := range p.Targets {
		for _, name := range slices.Sorted(maps.Keys(lang.Program{Inputs: t.Inputs, Offers: t.Offers}.Given())) {
			use := classify(t, name)
			sources := p.File.InputSources(t, render.Select{}, name)

			for i, source := range sources {
				if byPosition[source.Pos] == nil {
					byPosition[source.Pos] = map[string]*writtenInput{}
				}
				input := byPosition[source.Pos][name]
				if input == nil {
					input = &writtenInput{name: name, InputSource: source}
					byPosition[source.Pos][name] = input
					inputs = append(inputs, input)
				}
				input.record(use, sources[:i])
			}
		}
	}

	for _, input := range inputs {
		isImage := strings.HasPrefix(input.Where, "image ")
		if !input.hasEffect && !isImage && !p.isTested(input) {
			warnings = append(warnings, p.describeInput(input))
		}
	}
	return warnings
}

// record notes the use by one target, for which other sources may take precedence.
func (w *writtenInput) record(use InputUse, overriding []render.InputSource) {
	switch {
	case use == Unknown || (use == Used && len(overriding) == 0):
		w.hasEffect = true
	case use == Unreferenced:
		w.isDeclared = true
	case use == Used:
		isListed := slices.ContainsFunc(w.hiddenBy, func(s render.InputSource) bool { return s.Pos == overriding[0].Pos })
		if !isListed {
			w.hiddenBy = append(w.hiddenBy, overriding[0])
		}
	}
}

// isFallback reports whether an input is the project's default, which the next environment may use.
func (w *writtenInput) isFallback() bool {
	isOfEnvironment := func(s render.InputSource) bool { return strings.HasPrefix(s.Where, "environment ") }
	return w.Where == "project" && slices.ContainsFunc(w.hiddenBy, isOfEnvironment)
}

// isTested reports whether a test may read an input. A test gets the inputs of the project,
// and the inputs of an environment if it names that environment.
func (p *Project) isTested(input *writtenInput) bool {
	environment, isOfEnvironment := strings.CutPrefix(input.Where, "environment ")
	if !isOfEnvironment && input.Where != "project" {
		return false
	}

	return slices.ContainsFunc(p.listFiles().tests, func(test testFile) bool {
		if isOfEnvironment && !strings.Contains(test.text, environment) {
			return false
		}

		for _, entry := range append(test.listEntries(), test.name) {
			outline, err := p.outliner.Outline(render.Options{FS: p.FS, Entry: entry, Settings: p.Settings})
			if err == nil && ClassifyInput(outline, input.name) == Used {
				return true
			}
		}
		return false
	})
}

func (p *Project) describeInput(input *writtenInput) diag.Diagnostic {
	locate := func(pos diag.Position) diag.Position {
		pos.File = path.Join(p.Dir, render.ProjectFile)
		return pos
	}
	d := diag.Diagnostic{Code: InputCode, Pos: locate(input.Pos)}
	if !input.isFallback() {
		d.Cause = diag.NoEffect
	}

	hasNoEffect := "the input " + input.name + " has no effect: "

	switch {
	case len(input.hiddenBy) > 0:
		d.Message = hasNoEffect + input.hiddenBy[0].Where + " overrides it"
		if len(input.hiddenBy) > 1 {
			d.Message = hasNoEffect + "it is overridden wherever it is read"
		}
		for _, source := range input.hiddenBy {
			d.Notes = append(d.Notes, diag.Note{Pos: locate(source.Pos), Text: "it is overridden by this input of " + source.Where})
		}
		d.Hint = "remove one of them; a unit's input overrides an environment's, which overrides the project's"
	case input.isDeclared:
		d.Message = hasNoEffect + "programs declare it, but never refer to it"
		d.Hint = "use it in a program, or remove it and its declarations in the programs"
	case input.Where == "project":
		d.Message = "no program uses the input " + input.name
		d.Hint = "remove it, or declare it in a program"
	default:
		d.Message = "no program of " + input.Where + " uses the input " + input.name
		d.Hint = "remove it, or declare it in a program"
	}
	return d
}
