package render

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render/internal/patch"
	"github.com/writ-dev/writ/stdlib"
)

// Options say what to render.
type Options struct {
	// FS is the module root; it must refuse paths that leave it (os.Root.FS).
	FS fs.FS
	// Entry is the file or directory to evaluate, relative to FS; empty means
	// ".", the root.
	Entry string
	// Inputs are the program's parameters; Offers those that it may have.
	Inputs, Offers map[string]string
	// Settings are what only some languages have.
	Settings lang.Settings
	// Overlay, Still, Shared, Stack and Trace are those of lang.Program.
	Overlay map[string][]byte
	Still   bool
	Shared  *lang.Shared
	Stack   int
	Trace   func(lang.Trace)
	// OnRefusal, if set, is called if helm or kustomize rejects the program. It gets the reads
	// that decide that outcome.
	OnRefusal func([]lang.Read) `json:"-"`
	// Optional says that having no document is no mistake.
	Optional bool
	// Probe marks an evaluation with made-up inputs, whose traces are dropped.
	Probe bool
	// Namespace is given to documents of namespaced kinds that name none;
	// empty means that of Tanka's spec.json, then FallbackNamespace, then "default".
	Namespace, FallbackNamespace string
	// Evaluators run the languages; for a language without one, the front end
	// runs in this process. Programs that are not trusted to end belong in a
	// worker process.
	Evaluators map[Language]lang.Evaluator
	// Documents may be nil.
	Documents *DocumentCache
}

// Render evaluates a program and collects its documents. What is wrong with
// the program is reported as a diag.List; when it was evaluated and only documents are
// wrong, the bundle has the others.
func Render(ctx context.Context, o Options) (*Bundle, error) {
	if o.Entry == "" {
		o.Entry = "."
	}
	result, language, err := evaluate(ctx, o, lang.Program{})
	if err != nil {
		return nil, err
	}
	c, reader, err := newCollector(o, language)
	if err != nil {
		return nil, err
	}
	c.chartObjects = result.ChartObjects
	docs, err := c.collect(result.Value, language, o)
	if err != nil {
		err = asWritten(o.FS, err)
	}

	b := &Bundle{
		Documents: docs,
		Digest:    digest(docs),
		Inputs:    result.Inputs,
		Reads:     union(result.Reads, reader.Reads()),
		Pins:      c.pins,
		Warnings:  slices.Concat(dropRepeatedWarnings(result.Warnings), c.warnings, warnOfCRLF(result.CRLFFiles)),

		TankaEnvironments: c.env.names,
		Deleted:           c.deleted,
		InputUsage:        result.InputUsage,
	}
	if x := o.Settings.Overrides; language == Kustomize && (x == nil || !x.Decrypts) {
		b.Warnings = append(b.Warnings, findEncryptedFiles(docs)...)
	}
	if language == Helm {
		b.Charts = []RenderedChart{{Name: cmp.Or(o.Settings.Helm.Remote.Name, o.Entry), KubeVersion: o.Settings.Helm.KubeVersion}}
	}
	b.presumeSecretInputs()
	return b, err
}

// newCollector returns the collector of a program's documents, and the reader that records
// the files that it uses.
func newCollector(o Options, language Language) (*collector, *lang.Reader, error) {
	c := &collector{namespace: cmp.Or(o.Namespace, o.FallbackNamespace), cache: o.Documents}
	reader := lang.NewReader(lang.Program{FS: o.FS, Still: o.Still, Shared: o.Shared})
	c.env = tankaState{reader: reader, entry: o.Entry}
	if language == Jsonnet {
		spec := c.readTankaSpec(reader, o.Entry)
		c.namespace = cmp.Or(o.Namespace, tankaNamespace(spec), o.FallbackNamespace)
		c.readTankaDefaults(spec, true)
	}
	if len(o.Settings.Patches) == 0 {
		return c, reader, nil
	}

	var err error
	c.patches, err = patch.Load(reader, o.Settings.Patches)
	return c, reader, err
}

// Evaluate is the value of a program, in which no documents are looked for.
func Evaluate(ctx context.Context, o Options) (lang.Value, error) {
	result, err := Look(ctx, o, "")
	if err != nil {
		return lang.Value{}, err
	}
	return result.Value, nil
}

// EvaluateField returns the value at a path of a CUE program, and evaluates only what that
// needs. If there is no concrete value, Evaluate and Part tell why.
func EvaluateField(ctx context.Context, o Options, path string) (lang.Value, bool) {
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
func Part(ctx context.Context, o Options, path string, whole error) (lang.Value, error) {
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
func Look(ctx context.Context, o Options, expression string) (*lang.Result, error) {
	result, _, err := evaluate(ctx, o, lang.Program{Expression: expression})
	return result, err
}

// Explain evaluates a program once more and tells how the parts of its value at
// paths came to be, in the same order. Of a document, a path is Origin.Path and
// what follows it; see Origin.Concrete.
func Explain(ctx context.Context, o Options, paths []string) ([]lang.Explanation, error) {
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
func evaluate(ctx context.Context, o Options, p lang.Program) (*lang.Result, Language, error) {
	if o.Entry == "" {
		o.Entry = "."
	}
	reader := lang.NewReader(lang.Program{FS: o.FS, Overlay: o.Overlay, Still: o.Still, Shared: o.Shared})
	language, err := o.selectLanguage(reader)
	if err != nil {
		return nil, "", err
	}
	p.FS, p.Entry, p.Library = o.FS, o.Entry, stdlib.FS()
	p.Inputs, p.Offers, p.Settings = o.Inputs, o.Offers, o.Settings
	p.Overlay, p.Still, p.Shared, p.Stack, p.Trace = o.Overlay, o.Still, o.Shared, o.Stack, o.Trace
	if language == Helm {
		p.Settings.Helm.Namespace = cmp.Or(p.Settings.Helm.Namespace, o.Namespace, o.FallbackNamespace)
	} else if len(o.Settings.Helm.Values) > 0 {
		return nil, "", diag.List{{
			Code: "RENDER002", Pos: diag.Position{File: o.Entry}, Message: "the unit has helm.values, but its entry is " + string(language) + ", not a chart",
			Hint: "name a .tgz file, or a directory with a Chart.yaml and no CUE package or " + JsonnetMain,
		}}
	}
	if o.Probe {
		p.Trace = nil
	}
	result, err := evaluator(language, o.Evaluators).Eval(ctx, p)
	if isTool := language == Helm || language == Kustomize; isTool && err != nil {
		if result != nil && o.OnRefusal != nil {
			o.OnRefusal(union(result.Reads, reader.Reads()))
		}
		return nil, language, err
	}
	if err != nil {
		return result, language, err
	}
	result.Reads = union(result.Reads, reader.Reads()) // what decided the language
	return result, language, nil
}

// union is all reads with those of others, sorted by file.
func union(all, others []lang.Read) []lang.Read {
	for _, r := range others {
		i, found := slices.BinarySearchFunc(all, r, func(a, b lang.Read) int { return strings.Compare(a.File, b.File) })
		if !found {
			all = slices.Insert(slices.Clone(all), i, r)
		}
	}
	return all
}
