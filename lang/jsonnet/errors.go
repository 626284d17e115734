package jsonnet

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/google/go-jsonnet"
	"github.com/google/go-jsonnet/ast"

	"github.com/writ-dev/writ/internal/shellword"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/jsonnet/internal/syntax"
)

// maxTrace bounds the notes of one error.
const maxTrace = 10

// diagnose makes a diagnostic of an error of go-jsonnet. The innermost place
// in the user's files is its position, and the calls around it are notes.
func diagnose(entry string, err error) diag.List {
	if l, ok := errors.AsType[diag.List](err); ok {
		return l
	}
	d := diag.Diagnostic{Code: "JSONNET001", Pos: diag.Position{File: entry}}
	var runtime jsonnet.RuntimeError
	var static interface{ Loc() ast.LocationRange }
	switch {
	case errors.As(err, &runtime):
		d.Message = runtime.Msg
		trace(&d, runtime.StackTrace)
	case errors.As(err, &static):
		loc := static.Loc()
		d.Message = strings.TrimSpace(strings.TrimPrefix(err.Error(), loc.String()))
		if p := syntax.Position(&loc); p.IsValid() {
			d.Pos = p
		} else if file := string(diagnosticName(&loc)); file != "" {
			d.Pos = diag.Position{File: file, Line: loc.Begin.Line, Column: loc.Begin.Column}
		}
	default:
		d.Message, _, _ = strings.Cut(err.Error(), "\n")
	}
	elsewhere(&d)
	d.Message = strings.TrimSpace(d.Message)
	if of, ok := strings.CutPrefix(d.Message, "Value non indexable: *jsonnet.value"); ok {
		d.Message = "the value before the . or [ is a " + strings.ToLower(of) + ", which has no fields"
		if of == "Null" {
			d.Message = "the value before the . or [ is null, which has no fields"
		}
	}
	if d.Message == "" {
		d.Message = "the program failed without a message"
	}
	d.Code, d.Hint = classify(d.Message)
	if strings.Contains(d.Message, noPackages) { // go-jsonnet keeps only the text of an importer's error
		d.Cause = diag.NotInstalled
	}
	return diag.List{d}
}

// located matches the position that go-jsonnet puts before the message of an
// error in an imported file.
var located = regexp.MustCompile(`^([^\s:]+):\(?(\d+):(\d+)[-0-9:()]* `)

// importedHere is the note of where such a file is imported.
const importedHere = "imported here"

// elsewhere moves such a position to where it belongs.
func elsewhere(d *diag.Diagnostic) {
	m := located.FindStringSubmatch(d.Message)
	if m == nil {
		return
	}
	d.Message = d.Message[len(m[0]):]
	if d.Pos.Line > 0 {
		d.Notes = append([]diag.Note{{Pos: d.Pos, Text: importedHere}}, d.Notes...)
	}
	line, _ := strconv.Atoi(m[2])
	column, _ := strconv.Atoi(m[3])
	d.Pos = diag.Position{File: m[1], Line: line, Column: column}
}

func diagnosticName(l *ast.LocationRange) ast.DiagnosticFileName {
	if l.File == nil {
		return ""
	}
	return l.File.DiagnosticFileName
}

// trace fills in position and notes from the stack, innermost frame last.
func trace(d *diag.Diagnostic, frames []jsonnet.TraceFrame) {
	var places []diag.Note
	for i := len(frames) - 1; i >= 0; i-- {
		p := syntax.Position(&frames[i].Loc)
		if !p.IsValid() {
			continue
		}
		text := "called from here"
		if name := frames[i].Name; strings.HasPrefix(name, "function <") {
			text = "in " + name
		}
		if len(places) == 0 || places[len(places)-1].Pos != p {
			places = append(places, diag.Note{Pos: p, Text: text})
		}
	}
	// Recursion comes by the same places again and again.
	seen := map[diag.Note]bool{}
	places = slices.DeleteFunc(places, func(n diag.Note) bool {
		defer func() { seen[n] = true }()
		return seen[n]
	})
	main := 0
	for i, n := range places {
		if !lang.IsLibrary(n.Pos.File) {
			main = i
			break
		}
	}
	for i, n := range places {
		switch {
		case i == main:
			d.Pos = n.Pos
		case lang.IsLibrary(n.Pos.File) && !lang.IsLibrary(places[main].Pos.File): // no place to look at
		case len(d.Notes) < maxTrace:
			d.Notes = append(d.Notes, n)
		}
	}
}

// stackCode is the code of calls that nest too deep.
const stackCode = lang.CodeCallDepth

// missingCode is the code of fields that an object does not have.
const missingCode = "JSONNET006"

func classify(message string) (code, hint string) {
	lower := strings.ToLower(message)
	switch {
	case strings.Contains(message, "outside of the module root"):
		return "LANG002", lang.OutsideHint
	case strings.Contains(message, fromRoot):
		return "JSONNET003", "name the root with -J, or with jpath: in writ.yaml"
	case strings.Contains(message, goPackages):
		return "JSONNET003", "jb would remove those: install into another directory, with jb install --jsonnetpkg-home DIR, and name it with -J or jpath: in writ.yaml"
	case strings.Contains(message, noPackages):
		return "JSONNET003", "run jb install (or writ fetch)"
	case strings.Contains(message, "cannot find "):
		return "JSONNET003", "check the path; libraries belong in lib/ or vendor/ of the module, or in a directory named with -J or jpath: in writ.yaml"
	case strings.Contains(message, "max stack frames"):
		return stackCode, "look for a function or field that refers to itself, or raise the limit: --stack, or limits.stack in writ.yaml"
	case strings.Contains(lower, "undefined external variable"):
		_, name, _ := strings.Cut(message, ": ")
		return "LANG005", "give it as an input: --input " + shellword.Quote(name) + "=VALUE"
	case strings.Contains(lower, "couldn't manifest function"):
		return "JSONNET005", "call the function, or hide its field with ::"
	case strings.Contains(lower, "field does not exist"):
		return missingCode, "check the spelling of the field"
	case lower == "not a number" || lower == "overflow":
		return "JSONNET009", "JSON has no NaN or infinity: check the operands"
	case strings.Contains(message, `lex the character '\ufeff'`):
		return "JSONNET001", "save the file without a byte order mark, which Jsonnet does not support"
	case strings.Contains(message, `lex the character '\ufffd'`):
		return "JSONNET001", lang.EncodingHint
	case strings.Contains(lower, "text block not terminated"):
		return "JSONNET001", "indent the text more than the closing |||"
	case strings.Contains(lower, "mapping keys required"):
		return "JSONNET001", "an object on the right of % is a map of named fields, as in %(name)s; to put a secret in a string, define a variable for it in env and write $(NAME)"
	case strings.Contains(lower, "unknown variable"):
		_, name, _ := strings.Cut(message, ": ")
		return "JSONNET007", fmt.Sprintf("declare it with local, or import it; a field of the object is self.%[1]s or $.%[1]s", name)
	}
	return "JSONNET001", ""
}
