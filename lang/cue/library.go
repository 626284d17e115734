package cue

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"cuelang.org/go/cue"
	"cuelang.org/go/cue/ast"
	cueerrors "cuelang.org/go/cue/errors"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// This file reports an error of the standard library once, at the user's line and
// with the user's value.

var (
	// interpolation is what CUE puts before the error of an interpolated value.
	interpolation = regexp.MustCompile(`^(invalid interpolation: ([^\s:]+: )?)+`)
	// renderedSuffix matches a path that continues into an app's documents or hidden fields.
	renderedSuffix = regexp.MustCompile(`^(.+?)\.(?:documents\b|_).*`)
	// leadingPath is the field that a message of the library starts with.
	leadingPath = regexp.MustCompile(`^([a-zA-Z]+(?:\.[^\s:]+|\[\d+\][^\s:]*)*):? `)
)

// loadSyntax returns the syntax of a file, which is empty if it cannot be parsed.
// l.files lacks the packages that are kept from earlier programs.
func (l *loader) loadSyntax(name string) *ast.File {
	if f := cmp.Or(l.files[name], l.reparsed[name]); f != nil {
		return f
	}
	data, _ := l.reader.ReadFile(name)
	f, err := parseFile(name, data)
	if err != nil {
		f = &ast.File{}
	}
	if l.reparsed == nil {
		l.reparsed = map[string]*ast.File{}
	}
	l.reparsed[name] = f
	return f
}

// findRaise returns the position of the library's call of error that raised e.
func (l *loader) findRaise(e cueerrors.Error) (pos diag.Position, isAlternative bool) {
	for _, p := range cueerrors.Positions(e) {
		at := position(p)
		if !lang.IsLibrary(at.File) {
			continue
		}
		ast.Walk(l.loadSyntax(at.File), func(n ast.Node) bool {
			if field, ok := n.(*ast.Field); ok && (p.Offset() < field.Pos().Offset() || p.Offset() > field.End().Offset()) {
				return false
			}
			if or, ok := n.(*ast.BinaryExpr); ok && isRaise(or.Y, at) {
				isAlternative = true
			}
			if isRaise(n, at) {
				pos = at
			}
			return !pos.IsValid()
		}, nil)
	}
	return pos, isAlternative
}

// isRaise reports whether n is the error(MESSAGE) or _incomplete[MESSAGE] that fails at a position.
func isRaise(n ast.Node, at diag.Position) bool {
	if index, ok := n.(*ast.IndexExpr); ok {
		name, ok := index.X.(*ast.Ident)
		return ok && name.Name == "_incomplete" && position(index.Index.Pos()) == at
	}

	call, ok := n.(*ast.CallExpr)
	if !ok || position(call.Pos()) != at {
		return false
	}
	name, ok := call.Fun.(*ast.Ident)
	return ok && name.Name == "error"
}

// blameLibraryCall improves d if the library raised e.
func (l *loader) blameLibraryCall(d *diag.Diagnostic, e cueerrors.Error, v cue.Value) {
	raise, isAlternative := l.findRaise(e)
	if !raise.IsValid() {
		return
	}

	if before, quoted, ok := strings.Cut(d.Message, undefinedField); ok && !isAlternative {
		if text, err := strconv.Unquote(quoted); err == nil {
			d.Message = before + text
			d.Path = renderedSuffix.ReplaceAllString(d.Path, "$1")
		}
	}

	message := interpolation.ReplaceAllString(d.Message, "")
	if isAlternative { // the value fits no other alternative
		value, isComputed := l.describeRejected(v, e.Path(), d.Pos)
		if value == "" && isComputed {
			l.uncomputed = append(l.uncomputed, d.Pos)
		}
		if value != "" && message == d.Message && len(value) <= maxRejected && !strings.Contains(value, "\n") {
			head, advice, hasAdvice := strings.Cut(message, "; ")
			if d.Message = head + ", not " + value; hasAdvice {
				d.Message += "; " + adaptAdvice(advice, value)
			}
		}
		return
	}
	var relative []string
	if m := leadingPath.FindStringSubmatch(message); m != nil {
		relative = strings.FieldsFunc(m[1], func(r rune) bool { return strings.ContainsRune(".[]", r) })
	}
	pos := l.findField(e.Path(), relative)
	if !pos.IsValid() {
		return
	}
	notes := []diag.Note{{Pos: raise, Text: noteText(message, raise)}}
	if message != d.Message {
		notes = append(notes, diag.Note{Pos: d.Pos, Text: usedHere})
	}
	d.Pos, d.Message, d.Notes = pos, message, notes
	if owner, _, isHidden := strings.Cut(d.Path, "._"); isHidden && owner != "" {
		d.Path = owner // the rest is internal to the library
	}
}

// adaptAdvice replaces the library's advice about numbers if value is of another kind.
func adaptAdvice(advice, value string) string {
	switch {
	case advice != "put numbers in quotes":
	case value == "null":
		return `write "" for an empty value`
	case strings.HasPrefix(value, "'"):
		return "write text in double quotes"
	}
	return advice
}

const usedHere = "the result is used here"

// describeRejected returns the scalar that the user wrote at a path, or "".
// isComputed means that pos has a reference or an operation, which may have failed.
func (l *loader) describeRejected(v cue.Value, path []string, pos diag.Position) (text string, isComputed bool) {
	if !foreign(pos.File) {
		ast.Walk(l.loadSyntax(pos.File), func(n ast.Node) bool {
			if position(n.Pos()) != pos || text != "" {
				return true
			}
			switch n := n.(type) {
			case *ast.BinaryExpr, *ast.Interpolation, *ast.SelectorExpr, *ast.IndexExpr, *ast.CallExpr, *ast.Ident:
				isComputed = true
				return false // a literal in it is only an operand
			case *ast.Field:
				if position(n.Label.Pos()) == pos {
					return false
				}
			case *ast.BasicLit:
				text = n.Value
			case *ast.UnaryExpr:
				if operand, ok := n.X.(*ast.BasicLit); ok {
					text = n.Op.String() + operand.Value
				}
			}
			return true
		}, nil)
	}
	if v.Exists() {
		_, conjuncts := v.LookupPath(pathOf(path)).Expr()
		for _, c := range conjuncts {
			if c.Kind()&(cue.StringKind|cue.NumberKind|cue.BoolKind) == 0 {
				continue
			}
			// A constraint of the library may be concrete too, and is not the rejected value.
			mayBeRejected := text == "" && !isComputed || !lang.IsLibrary(position(c.Pos()).File)
			if data, err := c.MarshalJSON(); err == nil && mayBeRejected {
				text = string(data)
			}
		}
	}
	return text, isComputed
}

// maxRejected bounds a value in a message, in bytes.
const maxRejected = 120

// findField returns where the user's files declare a field that is at relative below
// path or one of its parents. Without one, it returns the nearest field around path.
// It reads only the syntax, as the value of a failed call has no fields.
func (l *loader) findField(path, relative []string) diag.Position {
	if l.declared == nil {
		l.declared = map[string]diag.Position{}
		for _, name := range lang.FilesOf(l.reader.Reads()) {
			if !foreign(name) && strings.HasSuffix(name, ".cue") {
				indexFields(l.loadSyntax(name), "", l.declared)
			}
		}
	}
	for n := len(relative); n >= 0; n-- {
		for parents := len(path); parents >= 0; parents-- {
			key := strings.ReplaceAll("."+strings.Join(slices.Concat(path[:parents], relative[:n]), "."), `"`, "")
			if pos, ok := l.declared[key]; ok && (parents > 0 || len(path) <= 1) {
				return pos
			}
		}
	}
	return diag.Position{}
}

// indexFields records the first position of each field below a node, by its path.
func indexFields(root ast.Node, path string, declared map[string]diag.Position) {
	record := func(step string, n, value ast.Node) {
		if _, ok := declared[path+"."+step]; !ok {
			declared[path+"."+step] = position(n.Pos())
		}
		indexFields(value, path+"."+step, declared)
	}
	ast.Walk(root, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.Field:
			if name, _, err := ast.LabelName(n.Label); err == nil {
				record(name, n, n.Value)
			}
			return false
		case *ast.ListLit:
			for i, item := range n.Elts {
				record(strconv.Itoa(i), item, item)
			}
			return false
		}
		return true
	}, nil)
}

func involvesLibrary(d diag.Diagnostic) bool {
	return slices.ContainsFunc(d.Notes, func(n diag.Note) bool { return lang.IsLibrary(n.Pos.File) })
}

// quotesLibraryError reports whether d only passes on cause, an error of the library.
func quotesLibraryError(d, cause diag.Diagnostic) bool {
	return strings.HasPrefix(d.Message, "error in call") && involvesLibrary(cause) && strings.HasSuffix(d.Message, ": "+cause.Message)
}

// withoutConsequences leaves out what the library reports only because of another
// error: a value that could not be computed, and the library's own hidden fields.
func (l *loader) withoutConsequences(list diag.List) diag.List {
	isInterpolated := func(d diag.Diagnostic) bool {
		return interpolation.MatchString(d.Message) || slices.ContainsFunc(d.Notes, func(n diag.Note) bool { return n.Text == usedHere })
	}
	causes := func(cause, d diag.Diagnostic) bool {
		if isInterpolated(cause) && !isInterpolated(d) {
			return cause.Pos == d.Pos || slices.ContainsFunc(cause.Notes, func(n diag.Note) bool { return n.Pos == d.Pos })
		}
		owner, _, isHidden := strings.Cut(d.Path, "._")
		return isHidden && owner != "" && strings.HasPrefix(cause.Path, owner+".") && !strings.Contains(cause.Path, "._") && !isInterpolated(d)
	}
	kept := slices.DeleteFunc(slices.Clone(list), func(d diag.Diagnostic) bool {
		if slices.ContainsFunc(list, func(cause diag.Diagnostic) bool { return quotesLibraryError(d, cause) }) {
			return true
		}
		if slices.Contains(l.uncomputed, d.Pos) && (d.Code == "CUE011" || involvesLibrary(d) && !isInterpolated(d)) {
			return true
		}
		return involvesLibrary(d) && slices.ContainsFunc(list, func(cause diag.Diagnostic) bool { return causes(cause, d) })
	})
	if len(kept) == 0 {
		return list
	}
	// The same call may fail in every field that uses its result.
	var once diag.List
	for _, d := range kept {
		if !involvesLibrary(d) || !slices.ContainsFunc(once, func(o diag.Diagnostic) bool { return o.Pos == d.Pos && o.Message == d.Message }) {
			once = append(once, d)
		}
	}
	return once
}
