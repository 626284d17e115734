package render

import (
	"cmp"
	"io/fs"
	"slices"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/render/internal/patch"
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

// Collect finds the documents in the result of a program. If some are wrong, the error is a
// diag.List and the bundle has the others. Package frontend evaluates programs.
func Collect(o Options, language Language, result *lang.Result) (*Bundle, error) {
	o.Entry = cmp.Or(o.Entry, ".")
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
		Reads:     lang.MergeReads(result.Reads, reader.Reads()),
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
		b.Charts = []RenderedChart{{Name: cmp.Or(o.Settings.Helm.Remote.Name, o.Entry), KubeVersion: o.Settings.Helm.KubeVersion, ChartNeeds: result.ChartNeeds}}
		for _, d := range docs {
			b.Charts[0].Objects = append(b.Charts[0].Objects, d.Object.Key())
		}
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
