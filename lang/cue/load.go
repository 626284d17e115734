package cue

import (
	"errors"
	"path"
	"slices"
	"strconv"
	"strings"

	"cuelang.org/go/cue/ast"
	"cuelang.org/go/cue/build"
	cueerrors "cuelang.org/go/cue/errors"
	"cuelang.org/go/cue/parser"
	"cuelang.org/go/cue/token"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// loader builds the instances of one program.
type loader struct {
	program lang.Program
	// packageName is the one that the entry names, which is no longer in program.
	packageName string
	reader      *lang.Reader
	inputs      *inputs
	context     *build.Context
	module      module
	// dependencies are the modules that the main one depends on.
	dependencies dependencies
	files        map[string]*ast.File
	layers       layers
	meter        *meter       // nil when coverage is not asked for
	kept         *kept        // nil when nothing is shared with other programs
	syntax       *syntaxCache // may be nil
	// imported is what importPackage returned.
	imported map[string]*build.Instance
	// parsesHeaders stops the parser after the imports of a file.
	parsesHeaders bool
	// isPruned has the files of which buildNeeded has evaluated nothing.
	isPruned map[*ast.File]bool
	// importedSyntax has the files of those packages by name, even if @if excludes them.
	// It omits the library.
	importedSyntax map[string]*ast.File
	// entryPackage is the program's own package.
	entryPackage *build.Instance
	// embeds are the files that embed others.
	embeds map[string]bool
	// embedded has, for such a file, a digest of the names and contents of the others.
	embedded map[string]string
	// embeddedValues has such a digest for the value of each @embed attribute.
	embeddedValues map[ast.Expr]string
	// stack is the packages being loaded, to find import cycles.
	stack []string
	// failed is what went wrong while loading imports, in Writ's terms.
	failed diag.List
	// unexplained is which of the paths to explain the evaluator failed at.
	unexplained []int
	// reparsed and declared are filled when an error of the library is diagnosed.
	reparsed map[string]*ast.File
	declared map[string]diag.Position
	// uncomputed are the expressions that the library rejects because they have no value.
	uncomputed []diag.Position
}

func newLoader(p lang.Program, k *kept) *loader {
	l := &loader{
		program:  p,
		reader:   lang.NewReader(p),
		inputs:   newInputs(p.Given(), p.Inputs),
		files:    map[string]*ast.File{},
		imported: map[string]*build.Instance{},
		embeds:   map[string]bool{},
		embedded: map[string]string{},
		kept:     k,

		embeddedValues: map[ast.Expr]string{},
		importedSyntax: map[string]*ast.File{},
	}
	if p.Cover {
		l.meter = newMeter()
	}
	l.context = build.NewContext(build.Loader(l.importPackage))
	return l
}

// selectEntryFiles returns the directory and the files of the program's own package.
func (l *loader) selectEntryFiles() (dir string, files []*ast.File, err error) {
	name, want := l.reader.ResolveEntry(l.program.Entry)
	l.program.Entry, l.packageName = name, want // errors without a place are in the directory
	info, err := l.reader.Stat(name)
	if err != nil {
		return "", nil, lang.Failure(diag.Position{}, name, err)
	}
	dir = name
	if !info.IsDir() {
		dir = path.Dir(name)
	}
	if err := l.findModule(dir); err != nil {
		return "", nil, err
	}
	switch {
	case l.program.Tests:
		files, err = l.testFiles(name)
	case info.IsDir():
		files, err = l.packageFiles(dir, want, l.module, l.inputs, l.parse)
		if err == nil && len(files) == 0 {
			err = diag.List{{Code: "CUE003", Pos: diag.Position{File: dir}, Message: "the directory has no package " + want}}
		}
	default:
		var f *ast.File
		f, err = l.parse(name)
		files = []*ast.File{f}
	}
	return dir, files, err
}

// entry loads the program's own package.
func (l *loader) entry() (*build.Instance, error) {
	dir, files, err := l.selectEntryFiles()
	if err != nil {
		return nil, err
	}

	problems := diag.From(l.inputs.inject(files))
	inst := l.newInstance(dir)
	inst.Module = l.module.path
	l.entryPackage = inst
	err = l.complete(inst, files)

	// The tag of an unknown input may be in an imported package.
	if unknown := l.inputs.listUnknown(); len(unknown) > 0 {
		problems = append(problems, l.reportUnknownInputs(unknown)...)
	}
	if len(problems) > 0 {
		return nil, problems.Err()
	}
	if err != nil {
		return inst, err
	}

	l.layers = findLayers(inst)
	if l.syntax != nil {
		l.syntax.trim()
	}
	return inst, nil
}

func (l *loader) newInstance(dir string) *build.Instance {
	inst := l.context.NewInstance(dir, nil)
	inst.CanonicalImportPath = l.dependencies.canonical // what is kept must not keep l
	return inst
}

// complete adds the files to an instance and loads what they import.
func (l *loader) complete(inst *build.Instance, files []*ast.File) error {
	for _, f := range files {
		if inst.PkgName == "" {
			inst.PkgName = f.PackageName()
		}
		if err := inst.AddSyntax(f); err != nil {
			return l.diagnose(err)
		}
	}
	err := inst.Complete()
	if len(l.failed) > 0 {
		return l.failed.Err()
	}
	if err != nil {
		return l.diagnose(err)
	}
	if inst.ResolutionErr != nil {
		return l.diagnose(inst.ResolutionErr)
	}
	return nil
}

// parse reads and parses a file once.
func (l *loader) parse(name string) (*ast.File, error) {
	if f, ok := l.files[name]; ok {
		return f, nil
	}
	f, err := l.syntax.parse(l, name)
	if err == nil {
		l.files[name] = f
	}
	return f, err
}

func (l *loader) parseNew(name string) (*ast.File, error) {
	data, err := l.reader.ReadFile(name)
	if err != nil {
		return nil, lang.Failure(diag.Position{}, name, err)
	}
	if l.parsesHeaders && path.Base(path.Dir(name)) != "cue.mod" {
		return parseFile(name, data, parser.ImportsOnly)
	}
	if line := tooDeep(data); line > 0 {
		return nil, diag.Errorf(diag.Position{File: name, Line: line}, "CUE004", "brackets or operators nest deeper than %d", maxNesting)
	}
	f, err := parseFile(name, data, parser.ParseComments)
	if err != nil {
		return nil, l.diagnose(err)
	}
	if l.embeds[name], err = l.embed(name, f); err != nil {
		return nil, err
	}
	if err := refuse(f); err != nil {
		return nil, err
	}
	if l.meter != nil && lang.CoverFile(name) && !strings.HasPrefix(name, l.locateCache()+"/") {
		l.meter.attach(f)
	}
	return f, nil
}

// parseFunc parses a file; see parse.
type parseFunc func(name string) (*ast.File, error)

// packageFiles parses the files of a package in dir. With want "" the package
// is the only one that the directory holds. Files above dir belong to it too,
// up to the root of a real module.
func (l *loader) packageFiles(dir, want string, m module, in *inputs, parse parseFunc) ([]*ast.File, error) {
	own, err := l.directoryFiles(dir, in, parse)
	if err != nil {
		return nil, err
	}
	if want == "" {
		if want, err = onlyPackage(dir, own); err != nil {
			return nil, err
		}
	}
	files := filterPackage(own, want)
	if len(files) == 0 {
		return nil, nil
	}
	for d := dir; want != "" && m.real && d != m.root && d != "."; {
		d = path.Dir(d)
		above, err := l.directoryFiles(d, in, parse)
		if err != nil {
			return nil, err
		}
		files = append(files, filterPackage(above, want)...)
	}
	return files, nil
}

func filterPackage(files []*ast.File, name string) []*ast.File {
	var of []*ast.File
	for _, f := range files {
		if packageName(f) == name {
			of = append(of, f)
		}
	}
	return of
}

func packageName(f *ast.File) string {
	if name := f.PackageName(); name != "_" {
		return name
	}
	return ""
}

// directoryFiles parses the CUE files of a directory that belong to a program.
func (l *loader) directoryFiles(dir string, in *inputs, parse parseFunc) ([]*ast.File, error) {
	names, err := l.reader.ReadNames(dir, ".cue")
	if err != nil {
		return nil, lang.Failure(diag.Position{}, dir, err)
	}
	var files []*ast.File
	for _, name := range names {
		if name[0] == '_' || name[0] == '.' ||
			strings.HasSuffix(name, "_test.cue") || strings.HasSuffix(name, "_tool.cue") {
			continue
		}
		f, err := parse(path.Join(dir, name))
		if err != nil {
			return nil, err
		}
		included, err := in.included(f)
		if err != nil {
			return nil, err
		}
		if included {
			files = append(files, f)
		}
	}
	return files, nil
}

// importPackage is build.LoadFunc: it returns nil for a built-in package.
func (l *loader) importPackage(pos token.Pos, importPath string) *build.Instance {
	if inst, ok := l.imported[importPath]; ok && !slices.Contains(l.stack, importPath) {
		return inst
	}
	inst := l.loadPackage(pos, importPath)
	l.imported[importPath] = inst
	return inst
}

func (l *loader) loadPackage(pos token.Pos, importPath string) *build.Instance {
	inst := l.newInstance(importPath)
	inst.ImportPath = importPath
	fail := func(code, message, hint string) *build.Instance {
		l.failed = append(l.failed, diag.Diagnostic{Code: code, Pos: position(pos), Message: message, Hint: hint})
		inst.Err = cueerrors.Newf(pos, "%s", message)
		return inst
	}
	if slices.Contains(l.stack, importPath) {
		return fail("CUE006", "import cycle: "+strings.Join(append(l.stack, importPath), " -> "), "")
	}
	l.stack = append(l.stack, importPath)
	defer func() { l.stack = l.stack[:len(l.stack)-1] }()

	p := ast.ParseImportPath(importPath)
	first, _, _ := strings.Cut(p.Path, "/")
	switch {
	case build.IsLocalImport(importPath):
		return fail("CUE006", "relative import "+strconv.Quote(importPath)+" is not allowed", "give the module a cue.mod/module.cue and import by its path")
	case first == "tool":
		return fail("CUE006", "package "+p.Path+" performs I/O, which is not allowed in programs", "pass what you need as an input")
	case !strings.Contains(first, "."):
		return nil
	}
	key := packageKey{l.module, importPath}
	if first == libraryModule { // it is the same for all modules
		key.module = module{}
	}
	files, m, err := l.importedFiles(pos, p, l.parser(key))
	if err == nil && l.kept != nil {
		if have := l.again(key, files); have != nil {
			return have
		}
		if l.kept.packages[key] != nil { // some of the trees are part of what it was
			delete(l.kept.files, key)
			files, m, err = l.importedFiles(pos, p, l.parser(key))
		}
		l.kept.packages[key] = inst
	}
	if err != nil {
		l.failed = append(l.failed, diag.From(err)...)
		inst.Err = cueerrors.Newf(pos, "import failed")
		return inst
	}
	for _, f := range files {
		if err := inst.AddSyntax(f); err != nil {
			inst.Err = err
			return inst
		}
	}
	if len(inst.Files) == 0 {
		hint, cause := l.importHint(p)
		fail("CUE006", "cannot find package "+strconv.Quote(importPath), hint)
		l.failed[len(l.failed)-1].Cause = cause
		return inst
	}
	inst.PkgName = inst.Files[0].PackageName()
	inst.Module = m.path
	if err := inst.Complete(); err == nil && inst.ResolutionErr != nil {
		inst.Err = inst.ResolutionErr
	}
	return inst
}

// importedFiles parses the files of an imported package, and tells the module
// that it is of.
func (l *loader) importedFiles(pos token.Pos, p ast.ImportPath, parse parseFunc) ([]*ast.File, module, error) {
	dirs, m := l.packageDirs(p)
	if err := l.verifyModule(m); err != nil {
		return nil, m, err
	}
	var all []*ast.File
	var wrongCase diag.List
	for _, dir := range dirs {
		info, err := l.reader.Stat(dir)
		if _, ok := errors.AsType[*lang.CaseError](err); ok {
			wrongCase = lang.Failure(position(pos), dir, err)
		}
		if errors.Is(err, lang.ErrOutside) {
			return nil, m, lang.Failure(position(pos), dir, err)
		}
		if err != nil || !info.IsDir() {
			continue
		}
		files, err := l.packageFiles(dir, p.Qualifier, m, newInputs(nil, nil), l.recordImported(p.Qualifier, parse))
		if err != nil {
			return nil, m, err
		}
		all = append(all, files...)
	}

	if len(all) == 0 {
		return nil, m, wrongCase.Err()
	}
	return all, m, nil
}
