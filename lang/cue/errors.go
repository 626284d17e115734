package cue

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"cuelang.org/go/cue"
	"cuelang.org/go/cue/ast"
	cueerrors "cuelang.org/go/cue/errors"
	"cuelang.org/go/cue/parser"
	"cuelang.org/go/cue/token"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

func position(p token.Pos) diag.Position {
	if !p.IsValid() {
		return diag.Position{}
	}
	at := p.Position()
	return diag.Position{File: at.Filename, Line: at.Line, Column: at.Column}
}

// diagnose turns CUE's errors into diagnostics. The main position is one in
// the user's files where there is one; the others become notes. It is never
// empty.
func (l *loader) diagnose(err error) diag.List { return l.diagnoseIn(err, cue.Value{}) }

// diagnoseIn also knows the value that the errors are in, so that an error
// for which CUE has no position gets that of the field.
func (l *loader) diagnoseIn(err error, v cue.Value) diag.List {
	list := diag.Deduplicate(l.diagnoseErrors(l.locateErrors(err, v), v))
	list = l.blameInputs(withoutInner(withoutEchoes(l.withoutConsequences(joinAlternatives(list)))), v)
	l.blameFile(list)
	l.blameScope(list)
	noteRows(list, v)
	if len(list) == 0 {
		list = diag.List{{Code: "CUE001", Pos: diag.Position{File: l.program.Entry}, Message: "CUE rejected the program without a reason: " + err.Error()}}
	}
	_ = list.Err() // sorts
	return list
}

// blameFile tells why a name may be missing that the package has in another file: a
// file was evaluated, which is not all of its package, or the other file is in a
// directory above, which belongs to the package only in a module.
func (l *loader) blameFile(list diag.List) {
	notFound := func(d diag.Diagnostic) bool { return strings.HasSuffix(d.Message, "not found") }
	missing := func(d diag.Diagnostic) bool { return d.Code == "CUE003" || notFound(d) }
	if l.program.Tests || !slices.ContainsFunc(list, missing) {
		return
	}
	entry := l.program.Entry
	if f := l.files[entry]; f != nil {
		name, dir := packageName(f), path.Dir(entry)
		if len(l.filesOf(name, dir)) < 2 {
			return
		}
		for i := range list {
			if missing(list[i]) {
				list[i].Hint = fmt.Sprintf("evaluate the directory %s: a file is evaluated alone, and package %s has more files than this one", dir, name)
			}
		}
		return
	}
	above := l.packageAbove(entry)
	for i := range list {
		if above != "" && notFound(list[i]) {
			list[i].Notes = append(list[i].Notes, diag.Note{Pos: diag.Position{File: above}, Text: "is in the same package, but is only loaded within a module"})
			list[i].Hint = `make a module there: cue.mod/module.cue with module: "NAME.example"; or declare the name here`
		}
	}
}

// filesOf is a package's files in a directory.
func (l *loader) filesOf(name, dir string) []*ast.File {
	all, err := l.directoryFiles(dir, newInputs(nil, nil), l.parseClause)
	if name == "" || err != nil {
		return nil
	}
	return filterPackage(all, name)
}

// packageAbove is a file of a directory's package that is in one above it, and is not
// read because there is no module.
func (l *loader) packageAbove(dir string) string {
	own, err := l.directoryFiles(dir, newInputs(nil, nil), l.parseClause)
	if err != nil || l.module.real {
		return ""
	}
	name, err := onlyPackage(dir, own)
	for d := dir; err == nil && d != "."; {
		d = path.Dir(d)
		if files := l.filesOf(name, d); len(files) > 0 {
			return files[0].Filename
		}
	}
	return ""
}

// parseClause parses no more of a file than which package it is of: what is wrong
// further on in it is not what is being diagnosed.
func (l *loader) parseClause(name string) (*ast.File, error) {
	data, err := l.reader.ReadFile(name)
	if err != nil {
		return nil, err
	}
	return parseFile(name, data, parser.PackageClauseOnly)
}

// joinAlternatives makes one diagnostic of a failed disjunction: CUE reports a
// summary without a position and then an error for each alternative.
func joinAlternatives(list diag.List) diag.List {
	var joined diag.List
	for i := 0; i < len(list); i++ {
		d := list[i]
		if !strings.HasSuffix(d.Message, "errors in empty disjunction:") {
			joined = append(joined, d)
			continue
		}
		d.Code, d.Notes = "CUE011", nil
		d.Message = "no alternative matches"
		d.Hint = "use one of the alternatives, or add one"
		first := i
		for i+1 < len(list) && list[i+1].Path == d.Path {
			i++
			if len(d.Notes) == 0 {
				d.Pos = list[i].Pos
			}
			d.Notes = append(d.Notes, diag.Note{Pos: list[i].Pos, Text: list[i].Message})
			d.Notes = append(d.Notes, list[i].Notes...)
		}
		if hasOneReason(list[first+1 : i+1]) {
			d = list[i]
		}
		joined = append(joined, d)
	}
	return joined
}

// hasOneReason reports whether all alternatives reject an option for the same reason.
func hasOneReason(reasons diag.List) bool {
	return len(reasons) == 1 && strings.HasPrefix(reasons[0].Message, "must be ")
}

// withoutInner leaves out what was found inside of the library only, when there is more
// than that: it comes of the rest.
func withoutInner(list diag.List) diag.List {
	own := slices.DeleteFunc(slices.Clone(list), func(d diag.Diagnostic) bool {
		return lang.IsLibrary(d.Pos.File) && !slices.ContainsFunc(d.Notes, func(n diag.Note) bool { return !lang.IsLibrary(n.Pos.File) })
	})
	if len(own) == 0 {
		return list
	}
	return own
}

// withoutEchoes leaves out what only repeats another error about the same place:
// a wrong value is also wrong wherever it is used.
func withoutEchoes(list diag.List) diag.List {
	echo := func(i int) bool {
		d := list[i]
		if slices.ContainsFunc(list[:i], func(o diag.Diagnostic) bool {
			return !lang.IsLibrary(d.Pos.File) && d.Pos == o.Pos && d.Message == o.Message && slices.Equal(d.Notes, o.Notes) && !strings.Contains(o.Path, "._")
		}) {
			return true
		}
		return slices.ContainsFunc(list, func(o diag.Diagnostic) bool {
			return d.Pos == o.Pos && strings.HasSuffix(d.Message, o.Message) &&
				(len(d.Message) > len(o.Message) || strings.Contains(d.Path, "._") && !strings.Contains(o.Path, "._"))
		})
	}
	var own diag.List
	for i := range list {
		if !echo(i) {
			own = append(own, list[i])
		}
	}
	return own
}

func (l *loader) diagnostic(e cueerrors.Error, v cue.Value) diag.Diagnostic {
	d := diag.Diagnostic{Code: "CUE001", Path: jsonPath(e.Path())}
	format, args := e.Msg()
	d.Message = strings.TrimSpace(fmt.Sprintf(format, args...))
	if cause := cueerrors.Unwrap(e); cause != nil {
		if text := strings.TrimSpace(cause.Error()); !strings.Contains(d.Message, text) {
			d.Message = strings.TrimSuffix(strings.TrimPrefix(d.Message+": "+text, ": "), ": ")
		}
	}
	if d.Message == "" {
		d.Message = "the value is not valid"
	}
	d.Pos, d.Notes = places(cueerrors.Positions(e), fieldPlace(v, e.Path()), d.Message)
	if !d.Pos.IsValid() {
		d.Pos = diag.Position{File: l.program.Entry}
	}
	l.blameLibraryCall(&d, e, v)
	d.Code, d.Hint = classify(d.Message)
	if invalidExpression.MatchString(d.Message) {
		d.Cause = diag.InvalidExpression
	}
	if known := siblings(v, e.Path()); d.Code == notAllowed && known != "" {
		d.Hint = "remove the field, or use one of " + known
	}
	if strings.Contains(d.Message, "\n") {
		d.Message = strings.Join(strings.Fields(d.Message), " ")
	}
	return d
}

// places chooses the position of an error among those that CUE has for it; the
// others become notes. Field is where the field in question is.
func places(all []token.Pos, field diag.Position, message string) (diag.Position, []diag.Note) {
	var found []diag.Position
	for _, p := range all {
		if p := position(p); p.IsValid() {
			found = append(found, p)
		}
	}
	// Beside the library, the last place is the user's own value; those before it
	// are where the library was asked for.
	main, beside := -1, slices.ContainsFunc(found, func(p diag.Position) bool { return foreign(p.File) })
	for i, p := range found {
		if !foreign(p.File) && (main < 0 || beside) {
			main = i
		}
	}
	if main < 0 && field.IsValid() {
		found = append(found, field)
		main = len(found) - 1
	}
	main = max(main, 0)
	var pos diag.Position
	var notes []diag.Note
	library := false
	for i, p := range found {
		switch {
		case i == main:
			pos = p
		case p == found[main] || library && foreign(p.File):
		default:
			// One place in the library says enough.
			library = foreign(p.File)
			notes = append(notes, diag.Note{Pos: p, Text: noteText(message, p)})
		}
	}
	return pos, notes
}

// fieldPlace is the position in the user's files of the field at a path, or of
// the nearest one around it.
func fieldPlace(v cue.Value, path []string) diag.Position {
	for n := len(path); n > 0 && v.Exists(); n-- {
		at := v.LookupPath(pathOf(path[:n]))
		if !at.Exists() {
			continue
		}
		for _, pos := range []diag.Position{position(at.Pos()), place(at, diag.Position{})} {
			if pos.IsValid() && !foreign(pos.File) {
				return pos
			}
		}
	}
	return diag.Position{}
}

// pathOf is the path that an error has as elements.
func pathOf(elements []string) cue.Path {
	var all []cue.Selector
	for _, e := range elements {
		if i, err := strconv.Atoi(e); err == nil && i >= 0 {
			all = append(all, cue.Index(i))
		} else {
			all = append(all, cue.ParsePath(e).Selectors()...)
		}
	}
	return cue.MakePath(all...)
}

func noteText(message string, p diag.Position) string {
	switch {
	case lang.IsLibrary(p.File):
		return "required by the library here"
	case foreign(p.File):
		return "required by the imported package here"
	case strings.Contains(message, "conflicting values"):
		return otherSide
	}
	return "involved here"
}

// structuralCycle is the code of values that hold themselves.
const structuralCycle = "CUE012"

// notAllowed is the code of fields that a definition does not have.
const notAllowed = "CUE008"

// siblings names fields that are allowed where the one at a path is not, those
// that begin as it does first.
func siblings(v cue.Value, path []string) string {
	if len(path) == 0 {
		return ""
	}
	iter, err := v.LookupPath(pathOf(path[:len(path)-1])).Fields(cue.Optional(true))
	if err != nil {
		return ""
	}
	wrong := strings.Trim(path[len(path)-1], `"`)
	var names []string
	for iter.Next() {
		if s := iter.Selector(); s.IsString() && s.Unquoted() != wrong {
			names = append(names, s.Unquoted())
		}
	}
	return lang.Instead(names, wrong)
}

// invalidExpression matches CUE's messages for an expression that it cannot evaluate.
var invalidExpression = regexp.MustCompile(`^(undefined field|reference .* not found|cannot reference optional field|` +
	`invalid (regexp|operands?|operation|interpolation|index|list index)\b|index out of range|failed arithmetic|` +
	`cannot (call non-function|range over|use .* \(type .*\) as )|(too many|not enough) arguments|structural cycle)`)

// wrongType matches a value where a type is wanted.
var wrongType = regexp.MustCompile(`conflicting values (?:(int|number|float|string|bool|bytes) and .*|.* and (int|number|float|string|bool|bytes)) \(mismatched types`)

// classify gives the kinds of error that users meet a code and a hint.
func classify(message string) (code, hint string) {
	if m := wrongType.FindStringSubmatch(message); m != nil {
		return "CUE002", "give a value of type " + m[1] + m[2]
	}
	switch {
	case strings.Contains(message, "conflicting values"):
		return conflictCode, formatConflictHint("two values", "one", "*value | type")
	case strings.Contains(message, "incomplete value"):
		return "CUE003", "give the field a concrete value"
	case strings.Contains(message, "unresolved disjunction"):
		return "CUE003", "choose one of the alternatives, or mark one as the default: *value"
	case strings.Contains(message, "cannot reference optional field"):
		return "CUE003", "give the field a value, or declare it without the ?"
	case strings.Contains(message, "undefined field"):
		return "CUE009", "check the spelling, or add the field"
	case strings.Contains(message, "field is required but not present"):
		return "CUE003", "add the field"
	case strings.Contains(message, "field not allowed"):
		return notAllowed, "remove the field, or check its spelling against the definition"
	case strings.Contains(message, "reference") && strings.Contains(message, "not found"):
		return "CUE009", "declare the name or import its package"
	case strings.Contains(message, "structural cycle"):
		return structuralCycle, "the value contains itself: make the inner field optional, as in next?: #Node"
	case strings.Contains(message, "illegal UTF-8 encoding"):
		return "CUE001", lang.EncodingHint
	case strings.Contains(message, "superseded by list."):
		return "CUE001", "write list.Concat([a, b]) for a + b, and list.Repeat(a, n) for a * n"
	case strings.Contains(message, "to '+' (type struct and struct)"):
		return "CUE001", "join structs with & instead of +"
	case strings.Contains(message, "illegal integer number"):
		return "CUE001", "write an octal number with 0o: 0o755"
	case strings.Contains(message, "imported and not used"):
		return "CUE009", "remove the import"
	}
	return "CUE001", ""
}

func jsonPath(elements []string) string {
	path := ""
	for _, e := range elements {
		if e == "let[]" {
			return "" // what a let clause has is nowhere in the value
		}
		if e != "" && strings.Trim(e, "0123456789") == "" {
			path += "[" + e + "]"
			continue
		}
		if strings.HasPrefix(strings.TrimPrefix(e, "_"), "#") {
			path += "." + e
			continue
		}
		path = lang.JoinField(path, strings.Trim(e, `"`))
	}
	return path
}
