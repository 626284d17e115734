package frontend

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/stdlib"
)

// Render evaluates a program and collects its documents. What is wrong with
// the program is reported as a diag.List; when it was evaluated and only documents are
// wrong, the bundle has the others.
func Render(ctx context.Context, o render.Options) (*render.Bundle, error) {
	result, language, err := evaluate(ctx, o, lang.Program{})
	if err != nil {
		return nil, err
	}
	return render.Collect(o, language, result)
}

// Evaluate is the value of a program, in which no documents are looked for.
func Evaluate(ctx context.Context, o render.Options) (lang.Value, error) {
	result, err := Look(ctx, o, "")
	if err != nil {
		return lang.Value{}, err
	}
	return result.Value, nil
}

// EvaluateField returns the value at a path of a CUE program, and evaluates only what that
// needs. If there is no concrete value, Evaluate and Part tell why.
func EvaluateField(ctx context.Context, o render.Options, path string) (lang.Value, bool) {
	elements, ok := lang.SplitPath(lang.WrittenPath(path))
	if !ok || len(elements) == 0 || elements[0].Index >= 0 {
		return lang.Value{}, false
	}

	v, err := Part(ctx, o, path, nil)
	return v, err == nil
}

// Part is the value at a path of a program that as a whole has none, for the reason
// that Evaluate gave: something else in it is not complete, or fails. In CUE the path
// may also lead to a definition, which is no part of the value; then whole may be nil.
func Part(ctx context.Context, o render.Options, path string, whole error) (lang.Value, error) {
	at := lang.WrittenPath(path)
	isFieldPath := strings.HasPrefix(at, ".") || strings.HasPrefix(at, `["`)
	problems, ok := errors.AsType[diag.List](whole)
	if whole != nil && !ok || !isFieldPath || slices.ContainsFunc(problems, func(d diag.Diagnostic) bool { return d.Code == lang.CodeTime || d.Code == lang.CodeMemory }) {
		return lang.Value{}, whole
	}

	part, err := Look(ctx, o, "."+strings.TrimPrefix(at, ".")) // the dot marks an expression as a path
	switch {
	case err != nil:
		return lang.Value{}, err
	case part.Shape.Source != "":
		return lang.Value{}, incomplete(at, part.Shape, problems)
	}
	return part.Value, nil
}

// incomplete says what is missing at a path, of what is wrong with the program.
func incomplete(at string, shape lang.Shape, problems diag.List) error {
	if elements, ok := lang.SplitPath(at); ok && !strings.Contains(at, "#") {
		at = lang.JoinPath(elements) // as the problems spell it
	}

	inside := slices.DeleteFunc(slices.Clone(problems), func(d diag.Diagnostic) bool {
		rest, ok := strings.CutPrefix(d.Path, at)
		return !ok || rest != "" && rest[0] != '.' && rest[0] != '['
	})
	if len(inside) > 0 {
		return inside
	}
	return diag.List{{Code: "LANG008", Message: at + " is not a concrete value: " + shape.Source, Hint: "select a concrete part of it"}}
}

// Look is the value of an expression in the language of a program, and that of
// the program without one. Its Reads tell when to look again.
func Look(ctx context.Context, o render.Options, expression string) (*lang.Result, error) {
	result, _, err := evaluate(ctx, o, lang.Program{Expression: expression})
	return result, err
}

// Explain evaluates a program once more and tells how the parts of its value at
// paths came to be, in the same order. Of a document, a path is Origin.Path and
// what follows it; see Origin.Concrete.
func Explain(ctx context.Context, o render.Options, paths []string) ([]lang.Explanation, error) {
	var all []lang.Explanation
	for some := range slices.Chunk(paths, lang.MaxExplain) {
		result, _, err := evaluate(ctx, o, lang.Program{Explain: some, OnlyExplained: true})
		if err != nil {
			return nil, err
		}
		if len(result.Explained) != len(some) {
			return nil, fmt.Errorf("explain %s: want %d explanations, not %d", o.Entry, len(some), len(result.Explained))
		}
		all = append(all, result.Explained...)
	}
	return all, nil
}

// evaluate evaluates the program that o names, and tells its language; what is
// said in p of how stays.
func evaluate(ctx context.Context, o render.Options, p lang.Program) (*lang.Result, render.Language, error) {
	if o.Entry == "" {
		o.Entry = "."
	}
	reader := lang.NewReader(lang.Program{FS: o.FS, Overlay: o.Overlay, Still: o.Still, Shared: o.Shared})
	language, err := o.SelectLanguage(reader)
	if err != nil {
		return nil, "", err
	}
	p.FS, p.Entry, p.Library = o.FS, o.Entry, stdlib.FS()
	p.Inputs, p.Offers, p.Settings = o.Inputs, o.Offers, o.Settings
	p.Overlay, p.Still, p.Shared, p.Stack, p.Trace = o.Overlay, o.Still, o.Shared, o.Stack, o.Trace
	if language == render.Helm {
		p.Settings.Helm.Namespace = cmp.Or(p.Settings.Helm.Namespace, o.Namespace, o.FallbackNamespace)
	} else if len(o.Settings.Helm.Values) > 0 {
		return nil, "", diag.List{{
			Code: "RENDER002", Pos: diag.Position{File: o.Entry}, Message: "the unit has helm.values, but its entry is " + string(language) + ", not a chart",
			Hint: "name a .tgz file, or a directory with a Chart.yaml and no CUE package or " + render.JsonnetMain,
		}}
	}
	if o.Probe {
		p.Trace = nil
	}
	result, err := evaluator(language, o.Evaluators).Eval(ctx, p)
	if isTool := language == render.Helm || language == render.Kustomize; isTool && err != nil {
		if result != nil && o.OnRefusal != nil {
			o.OnRefusal(lang.MergeReads(result.Reads, reader.Reads()))
		}
		return nil, language, err
	}
	if err != nil {
		return result, language, err
	}
	result.Reads = lang.MergeReads(result.Reads, reader.Reads()) // what decided the language
	return result, language, nil
}
