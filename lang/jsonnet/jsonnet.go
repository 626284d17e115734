// Package jsonnet evaluates Jsonnet programs. github.com/google/go-jsonnet parses,
// formats and lints them, and no package outside of this one imports it. A faster
// engine evaluates them and reports their errors. If it is not certain of a failure, or
// with Settings.ReferenceJsonnet, go-jsonnet evaluates the program and its result counts.
//
// What is evaluated: an entry that is a directory is its main.jsonnet. Imports
// are looked for beside the importing file, then in the directories of
// Settings.Search from the last to the first, then below lib and vendor (where Tanka
// and jsonnet-bundler have libraries) of the nearest directory at or above the
// program that has a jsonnetfile.json, or of the module root, then among the
// files of jsonnet/ in Program.Library, as `import 'writ.libsonnet'`. Paths
// never leave Program.FS. std.native knows those functions of Tanka and kubecfg that
// compute a value from their arguments alone, and helmTemplate and kustomizeBuild.
// `import 'tk'` gives the spec.json beside the program. What std.trace prints goes to
// Program.Trace.
//
// Inputs are strings, but for those of Settings.Code, which are expressions; what
// these import is looked for from the module root. When the program's value is a
// function, an input is the argument of the parameter with its name; it is also
// an external variable. An input that is neither is an error that lists those
// that exist.
//
// Jsonnet computes in float64. So that no whole number is ever silently another
// one, a literal whose rounding changes the result, and a result from ±2^53 on that
// is no literal, and so may have been rounded, are errors. Fractions are rounded, and
// written as the shortest decimal text that means the same float64.
//
// The engine records where each part of a result was written. go-jsonnet does not,
// so positions in its results are inferred from the syntax tree. A value without a
// position has that of its parent; the outermost value has that of the file.
//
// A file of tests evaluates to an object whose field "tests" holds one member a
// test. When the whole fails, each test, and each member of a test that fails,
// is evaluated on its own.
//
// Coverage counts, as evaluated or not: the value of every field; both branches
// of every "if", the missing "else" too; the right side of "&&" and "||"; the
// body of every comprehension and of every function. Jsonnet is lazy, so a field
// that nobody asks for does not count as used. Local variables are not counted,
// but functions in them are.
//
// An Expression sees the value of the program as $. Its value may be a function.
//
// Explanations come from a second evaluation, in which the engine remembers for
// every value where it comes from: fields and the "+" and "+:" of objects with
// what they override, locals, arguments, calls, conditions, comprehensions,
// functions of std, imports and inputs. What it tells counts only when it arrives
// at the very value; otherwise only the position is told, and why. Of functions of
// std that go-jsonnet has in Go, a value comes from the arguments as a whole; what
// a condition of the library looked at is not told, nor what an assertion did.
package jsonnet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"

	"github.com/google/go-jsonnet"
	"github.com/google/go-jsonnet/ast"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/jsonnet/internal/engine"
)

// mainFile is the program of a directory.
const mainFile = "main.jsonnet"

// Evaluator is the Jsonnet front end. The zero value is ready to use and safe
// for concurrent use. Jsonnet cannot be interrupted: ctx is looked at between
// stages only, and a program may take any time and memory; see lang/worker.
type Evaluator struct{}

var (
	_ lang.Evaluator = Evaluator{}
	_ lang.Linter    = Evaluator{}
)

// Eval satisfies lang.Evaluator.
func (Evaluator) Eval(ctx context.Context, p lang.Program) (*lang.Result, error) {
	return eval(ctx, p, newKept())
}

func eval(ctx context.Context, p lang.Program, k *kept) (result *lang.Result, err error) {
	defer func() {
		if r := recover(); r != nil {
			result, err = nil, diag.List{{
				Code: "JSONNET000", Pos: diag.Position{File: p.Entry},
				Message: fmt.Sprintf("the Jsonnet evaluator failed: %v", r),
				Hint:    "this is a bug in the evaluator; report it with this program",
			}}
		}
	}()
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	e, err := newEvaluation(ctx, p, k)
	if err != nil {
		return nil, err
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	defer e.tellTraces()
	if p.Expression != "" {
		return e.expression()
	}
	r, err := e.result()
	err = e.reader.NoteCRLFFiles(err)
	if e.meter == nil {
		return r, err
	}
	if err != nil {
		r = new(lang.Result)
	}
	r.Coverage = e.meter.coverage()
	return r, err
}

// newEvaluation loads a program.
func newEvaluation(ctx context.Context, p lang.Program, k *kept) (*evaluation, error) {
	reader := lang.NewReader(p)
	entry, err := entryFile(reader, p.Entry)
	if err != nil {
		return nil, err
	}
	e := &evaluation{ctx: ctx, program: p, entry: entry, reader: reader, vm: k.vm, kept: k, traced: traces{left: lang.MaxTraced}}
	k.resetTools(ctx, reader)
	e.vm.MaxStack = cmp.Or(p.Stack, lang.DefaultStack)
	return e, e.load()
}

func newVM() *jsonnet.VM {
	vm := jsonnet.MakeVM()
	vm.SetTraceOut(io.Discard)
	for _, f := range nativeFunctions {
		vm.NativeFunction(f)
	}
	return vm
}

// evaluation is one program being evaluated.
type evaluation struct {
	ctx         context.Context
	program     lang.Program
	entry       string
	reader      *lang.Reader
	vm          *jsonnet.VM
	kept        *kept
	node        ast.Node
	resolver    *resolver
	inputs      bound
	external    bound           // inputs and the Tanka environment
	written     map[string]bool // see surveyor.large
	natives     []diag.Note     // see surveyor.natives
	inexact     diag.List       // see surveyor.inexact
	meter       *meter          // nil when coverage is not asked for
	rounded     []roundedLiteral
	traced      traces
	usesLibrary bool
	isFunction  bool
	parameters  []ast.Parameter
	// unusedParameters are the parameters to which the program never refers.
	unusedParameters []string
	files            map[string]bool // the entry and all that it imports
	// failure is the engine's, if it failed in the last run.
	failure *engine.Failure
}

// load parses the program, checks what can be checked without evaluating it,
// and gives it its inputs.
func (e *evaluation) load() error {
	e.kept.begin(e.reader, e.entry, e.program.Settings.Search)
	node, _, err := e.vm.ImportAST("", e.entry)
	if err != nil {
		return diagnose(e.entry, err)
	}
	e.node = node
	s := survey(e.kept, program(e.entry))
	if e.kept.importer.changed {
		return errChanged
	}
	if err := s.problems.Err(); err != nil {
		return err
	}
	e.resolver = newResolver(e.vm)
	e.resolver.calls = new([]libraryCall)
	if err := e.bindInputs(s); err != nil {
		return err
	}

	e.written = s.large
	e.files = s.files
	e.unusedParameters = s.listUnusedParameters(e.node)
	e.natives = s.natives
	e.inexact = s.inexact
	e.rounded = s.rounded
	e.usesLibrary = s.files[libraryDir+"/writ.libsonnet"]
	if e.program.Cover {
		e.meter = newMeter(e.vm, s.files)
		e.meter.machine = engine.New(engine.Options{VM: e.vm, Natives: e.kept.natives, Covered: e.meter.flags()})
	}
	return nil
}

// resetValues makes the next run evaluate all imports again.
func (e *evaluation) resetValues() {
	e.kept.forget()
	e.kept.give(e.external)
}

// result evaluates the loaded program.
func (e *evaluation) result() (*lang.Result, error) {
	value, faults, err := e.evaluate()
	if err != nil {
		if e.ctx.Err() != nil {
			return nil, e.ctx.Err()
		}
		return nil, e.describeError(err)
	}
	if err := e.verifyCharts(value); err != nil {
		return nil, err
	}
	if err := exact(&value, e.written); err != nil {
		return nil, err
	}
	if e.program.Tests {
		if value, err = e.onlyTests(value, faults); err != nil {
			return nil, err
		}
		faults = append(faults, e.findHiddenExpectations(value)...)
	} else {
		e.warnOfIgnoredOptions(value)
	}
	explained := engine.Explain(e.ctx, engine.Options{VM: e.vm, Natives: e.kept.natives}, e.describe(e.node), value, e.program.Explain)
	return &lang.Result{
		Value: value, Reads: e.reader.Reads(), CRLFFiles: e.reader.ListCRLFFiles(), Inputs: e.inputs.text,
		Faults: faults, Warnings: e.reader.Warnings(), Explained: explained, ChartObjects: e.kept.tools.listChartObjects(),
		InputUsage: lang.InputUsage{Missed: e.findMistypedInputs(), Comparisons: e.findComparisons(), Unused: e.unusedParameters, Declared: e.inputs.declared},
	}, nil
}

// describeError converts an error of the program to diagnostics at the user's code.
func (e *evaluation) describeError(err error) diag.List {
	if problems, ok := errors.AsType[diag.List](err); ok {
		return problems
	}

	problems := diagnose(e.entry, err)
	d := &problems[0]
	if ofTool := e.kept.tools.restoreFailure(*d); ofTool != nil {
		return ofTool
	}

	e.blame(d, err)
	e.blameArgument(d, err)
	if d.Code == stackCode {
		d.Message = fmt.Sprintf("stack depth exceeds %d", e.vm.MaxStack)
		e.importCycle(d, err)
		nesting(d)
	}

	e.noNative(d)
	e.explainMistypedInput(d)
	return problems
}

// evaluate returns the value of the program. In a file of tests, parts may be missing.
func (e *evaluation) evaluate() (lang.Value, []lang.Fault, error) {
	value, err := e.run(e.node)
	if err != nil && e.program.Tests && e.ctx.Err() == nil {
		return e.tests(err)
	}
	return value, nil, err
}

func entryFile(reader *lang.Reader, entry string) (string, error) {
	info, err := reader.Stat(entry)
	if err != nil {
		return "", lang.Failure(diag.Position{}, entry, err)
	}
	if info.IsDir() {
		entry = path.Join(entry, mainFile)
	}
	data, err := readFile(reader, entry)
	if info.IsDir() && errors.Is(err, fs.ErrNotExist) {
		return "", diag.List{{
			Code: "LANG001", Message: entry + " does not exist",
			Hint: "the entry point of a directory is " + mainFile + "; pass a file name to use another",
		}}
	}
	if err != nil {
		return "", lang.Failure(diag.Position{}, entry, err)
	}
	return entry, checkNesting(entry, data)
}
