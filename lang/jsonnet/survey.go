package jsonnet

import (
	"errors"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/google/go-jsonnet"
	"github.com/google/go-jsonnet/ast"
	"github.com/google/go-jsonnet/toolutils"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/jsonnet/internal/syntax"
)

// surveyor finds what a program and all it imports say of themselves.
type surveyor struct {
	vm       *jsonnet.VM
	importer *importer
	// known is what files were found to say before.
	known map[string]*findings
	files map[string]bool
	// external is the names given to std.extVar; any says that some are
	// computed, so that every name may be in use.
	external map[string]diag.Position
	any      bool
	problems diag.List
	// inexact is the literals outside the range of a float64, which matter only if they
	// are evaluated.
	inexact diag.List
	rounded []roundedLiteral
	// large is the whole numbers from 2^53 on that are written somewhere.
	large map[string]bool
	// natives are the native functions that are asked for and that there are not.
	natives []diag.Note
}

// findings are what one file says of itself.
type findings struct {
	external map[string]diag.Position
	any      bool
	problems diag.List
	inexact  diag.List
	rounded  []roundedLiteral
	large    []string
	natives  []diag.Note
	imports  []location
	// data is the files that are imported as they are.
	data []location
}

// location is a file as another one names it. Text must be UTF-8.
type location struct {
	from, name string
	text       bool
	pos        diag.Position
}

// survey finds the literals that a float64 cannot hold, the external variables
// in use, and every file that may be read: which those are must not depend on what
// was evaluated before.
func survey(k *kept, of *findings) *surveyor {
	s := &surveyor{vm: k.vm, importer: k.importer, known: k.surveys, files: map[string]bool{}, external: map[string]diag.Position{}, large: map[string]bool{}}
	s.take(of)
	return s
}

// program is what says no more than that a file is imported.
func program(file string) *findings { return &findings{imports: []location{{name: file}}} }

// said is what a tree says of itself.
func said(node ast.Node) *findings {
	f := &findings{external: map[string]diag.Position{}}
	f.walk(node)
	return f
}

// file is what an imported file says of itself.
func (s *surveyor) file(name string, source jsonnet.Contents) *findings {
	// Of a source that is not UTF-8, go-jsonnet would make something else.
	problems := diag.From(lang.CheckText(name, source.Data()))
	if imports, ok := skim(name, source.String()); ok && problems == nil {
		return &findings{imports: imports}
	}
	node, _, err := s.vm.ImportAST("", name)
	if err != nil {
		return &findings{} // which matters only if it is evaluated
	}
	f := said(node)
	f.problems = problems
	return f
}

// take takes what a file says of itself, and what it imports.
func (s *surveyor) take(f *findings) {
	for name, pos := range f.external {
		if _, ok := s.external[name]; !ok {
			s.external[name] = pos
		}
	}
	s.any = s.any || f.any
	s.problems = append(s.problems, f.problems...)
	s.inexact = append(s.inexact, f.inexact...)
	s.rounded = append(s.rounded, f.rounded...)
	s.natives = append(s.natives, f.natives...)
	for _, text := range f.large {
		s.large[text] = true
	}
	for _, l := range f.imports {
		// An import that fails matters only if it is evaluated.
		source, name, err := s.importer.Import(l.from, l.name)
		if err != nil || s.files[name] {
			continue
		}
		s.files[name] = true
		if s.known[name] == nil {
			s.known[name] = s.file(name, source)
		}
		s.take(s.known[name])
	}
	for _, d := range f.data {
		data, file, err := s.vm.ImportData(d.from, d.name)
		if err == nil && d.text && !utf8.ValidString(data) {
			l := diag.From(lang.CheckText(file, []byte(data)))
			l[0].Notes = []diag.Note{{Pos: d.pos, Text: "imported as text here; importbin takes bytes"}}
			s.problems = append(s.problems, l...)
		}
	}
}

func (f *findings) walk(node ast.Node) {
	if node == nil {
		return
	}
	switch n := node.(type) {
	case *ast.LiteralNumber:
		f.number(n)
	case *ast.Apply:
		f.call(n)
	case *ast.Import:
		f.imports = append(f.imports, location{from: n.Loc().FileName, name: n.File.Value, pos: syntax.Position(n.Loc())})
		return
	case *ast.ImportStr:
		f.data = append(f.data, location{n.Loc().FileName, n.File.Value, true, syntax.Position(n.Loc())})
		return
	case *ast.ImportBin:
		f.data = append(f.data, location{from: n.Loc().FileName, name: n.File.Value})
		return
	}
	for _, child := range toolutils.Children(node) {
		f.walk(child)
	}
}

// tooLarge is a number that go-jsonnet fails to evaluate. It takes the place of those
// that are out of range, as a program may never evaluate them.
const tooLarge = "1e999"

func (f *findings) number(n *ast.LiteralNumber) {
	text, message := written(n.OriginalString)
	if message == "" {
		if large(text) {
			f.large = append(f.large, text)
		}
		return
	}

	problem := diag.Diagnostic{
		Code: "JSONNET002", Pos: syntax.Position(n.Loc()), Message: message,
		Hint: "write it as a string, or use CUE, whose numbers are exact",
	}
	if opposite, ok := roundOppositeWay(n.OriginalString); ok {
		f.rounded = append(f.rounded, roundedLiteral{node: n, text: n.OriginalString, opposite: opposite, problem: problem})
		return
	}

	f.inexact = append(f.inexact, problem)
	n.OriginalString = tooLarge
}

// literal is err, or what is wrong with the number that could not be evaluated.
func (e *evaluation) literal(err error) error {
	runtime, ok := errors.AsType[jsonnet.RuntimeError](err)
	if !ok || runtime.Msg != "overflow" || len(runtime.StackTrace) == 0 {
		return err
	}
	at := syntax.Position(&runtime.StackTrace[len(runtime.StackTrace)-1].Loc)
	if i := slices.IndexFunc(e.inexact, func(d diag.Diagnostic) bool { return d.Pos == at }); i >= 0 {
		return diag.List{e.inexact[i]}
	}
	return err
}

// written is the canonical text of a number, and what is wrong with it. A fraction
// is rounded, as in every language with such numbers; a whole number must stay the
// one that it is.
func written(text string) (canonical, wrong string) {
	want, err := lang.CanonicalNumber(strings.ReplaceAll(text, "_", ""))
	if err != nil {
		return "", err.Error()
	}
	f, err := strconv.ParseFloat(want, 64)
	if err != nil {
		return "", "number " + text + " is out of the range of Jsonnet's numbers"
	}
	if got := strconv.FormatFloat(f, 'f', 0, 64); !strings.Contains(want, ".") && got != want {
		wrong = "number " + text + " is beyond 2^53, where Jsonnet's numbers are not exact"
		if len(got) < 30 {
			wrong += "; it would become " + got
		}
		return "", wrong
	}
	return want, ""
}

// large reports whether a canonical number is whole and ±2^53 or beyond.
func large(text string) bool {
	if len(text) < len("9007199254740992") {
		return false
	}
	i, ok := new(big.Int).SetString(text, 10)
	return ok && i.CmpAbs(twoTo53) >= 0
}

var twoTo53 = new(big.Int).Lsh(big.NewInt(1), 53)

// call notes std.extVar("name"), and std.native("name") of what there is not.
func (f *findings) call(n *ast.Apply) {
	index, ok := n.Target.(*ast.Index)
	if !ok {
		return
	}
	if v, ok := index.Target.(*ast.Var); !ok || v.Id != "std" && v.Id != "$std" {
		return
	}
	name, pos := "", syntax.Position(n.Loc())
	if len(n.Arguments.Positional) == 1 {
		name = syntax.ReadString(n.Arguments.Positional[0].Expr)
	}
	switch syntax.ReadString(index.Index) {
	case "extVar":
		if name == "" {
			f.any = true
		} else if _, ok := f.external[name]; !ok {
			f.external[name] = pos
		}
	case "native":
		if name != "" && nativeFunctions[name] == nil && toolParameters[name] == nil {
			f.natives = append(f.natives, diag.Note{Pos: pos, Text: "std.native has no " + name})
		}
	}
}

// exact makes every number of a result canonical and refuses those that may
// have lost digits: whole ones from 2^53 on that are not among the written ones.
func exact(v *lang.Value, written map[string]bool) diag.List {
	for i := range v.Items {
		if l := exact(&v.Items[i], written); l != nil {
			l[0].Path = lang.JoinIndex("", i) + l[0].Path
			return l
		}
	}
	for i := range v.Fields {
		if l := exact(&v.Fields[i].Value, written); l != nil {
			l[0].Path = lang.JoinField("", v.Fields[i].Name) + l[0].Path
			return l
		}
	}
	switch {
	case v.Kind != lang.Number:
	case large(v.Text) && !written[strings.TrimPrefix(v.Text, "-")]:
		// 2^53 itself may be what 2^53+1 was rounded to.
		return diag.List{{
			Code: "JSONNET002", Pos: v.Pos,
			Message: "number " + v.Text + " may have been rounded: from 2^53 on Jsonnet's numbers are not exact",
			Hint:    "compute with smaller numbers, or make it a string",
		}}
	case strings.Contains(v.Text, "."):
		// go-jsonnet prints 17 digits of a float64; its shortest text is what was meant.
		f, _ := strconv.ParseFloat(v.Text, 64)
		v.Text = strconv.FormatFloat(f, 'f', -1, 64)
	}
	return nil
}
