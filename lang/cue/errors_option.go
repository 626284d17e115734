package cue

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"cuelang.org/go/cue"
	"cuelang.org/go/cue/ast"
	"cuelang.org/go/cue/token"

	"github.com/writ-dev/writ/internal/spelling"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// This file reports a missing, misspelt or mistyped option of the library in place of the
// errors that follow from it.

// appError is an error in a value of the library.
type appError struct {
	diag.Diagnostic
	// isDerived means that it is in what the library computes, and not in an option.
	isDerived bool
}

// diagnoseErrors converts errors, and reduces those of each app to their causes.
func (l *loader) diagnoseErrors(all []located, v cue.Value) (list diag.List) {
	var apps []vertex
	var others diag.List
	byApp := map[coreNode][]appError{}
	explained := map[string]bool{} // the paths that violate a team's constraint
	conflicts, all := l.extractConflicts(all, v)
	for _, e := range all {
		d := l.diagnostic(l.moveToOwner(e, v), v)
		if explained[d.Path] {
			continue
		}

		moveDiagnostic(&d, e.given)
		suggestSpelling(&d, e)

		app, isDerived := findApp(v, e.path)
		if app.node == nil && lang.IsLibrary(d.Pos.File) && isIncomplete(d) {
			app = findIncompleteOwner(v)
			isDerived = true
		}
		if app.node == nil {
			others = append(others, d)
			continue
		}

		if !isDerived {
			l.describeWrongValue(&d, e)
			blameUnknownParent(&d, e)
			if violation, ok := l.diagnoseTeamConstraint(e); ok {
				d = violation
				explained[d.Path] = true
			}
		}
		if byApp[app.node] == nil {
			apps = append(apps, app)
		}
		byApp[app.node] = append(byApp[app.node], appError{d, isDerived})
	}

	references := &referenceIndex{loader: l}
	for _, app := range apps {
		list = append(list, selectCauses(app, byApp[app.node], references)...)
	}

	// An error in one of the library's helpers has a path that is relative to the helper.
	others = slices.DeleteFunc(others, func(d diag.Diagnostic) bool {
		isCause := func(cause diag.Diagnostic) bool {
			isCopy := cause.Message == d.Message && slices.Equal(cause.Notes, d.Notes)
			return isCopy || mentionsPosition(cause, d.Pos)
		}
		return involvesLibrary(d) && slices.ContainsFunc(list, isCause)
	})
	return slices.Concat(conflicts, list, others)
}

// moveToOwner gives an error that the library raises in the copy of a document the path
// of the app that renders it.
func (l *loader) moveToOwner(e located, root cue.Value) located {
	if raise, isAlternative := l.findRaise(e); !raise.IsValid() || isAlternative {
		return e
	}

	if app, _ := findApp(root, e.path); app.node != nil && !hasPrefix(e.path, app.listPath()) {
		e.path = app.listPath()
	}
	return e
}

func mentionsPosition(d diag.Diagnostic, pos diag.Position) bool {
	return d.Pos == pos || slices.ContainsFunc(d.Notes, func(n diag.Note) bool { return n.Pos == pos })
}

// findApp returns the outermost app on a path, or the one whose document is on it.
func findApp(root cue.Value, path []string) (app vertex, isDerived bool) {
	if findNode(root) == nil {
		return app, false
	}

	v := newVertex(root)
	for _, name := range path {
		isApp := v.isApp()
		if owner, ok := v.findOwner(); ok && app.node == nil {
			return owner, true
		}
		if isApp && app.node == nil {
			app = v.resolve()
		}

		child, ok := v.findChild(name)
		if !ok {
			return app, isApp
		}
		isInternal := !child.isRegular() && child.isDeclaredByLibrary()
		if app.node != nil && isInternal || isApp && child.isResult() {
			return app, true
		}
		v = child
	}
	return app, false
}

// findIncompleteOwner returns the app of the first incomplete document, for an error whose
// path is relative to a let clause of the library.
func findIncompleteOwner(root cue.Value) (app vertex) {
	if findNode(root) == nil {
		return app
	}

	newVertex(root).containsData(func(v vertex) bool {
		if owner, ok := v.findOwner(); ok && valid(v.toValue()) != nil {
			app = owner
		}
		return app.node != nil
	})
	return app
}

// selectCauses reduces the errors of one app.
func selectCauses(app vertex, errs []appError, references *referenceIndex) (causes diag.List) {
	isRejected := func(e appError) bool { return !e.isDerived && !isIncomplete(e.Diagnostic) }
	if slices.ContainsFunc(errs, isRejected) {
		for _, e := range errs {
			if isValidatorEcho(e, errs) {
				continue
			}
			if !e.isDerived || isOwnConflict(e, errs) {
				causes = append(causes, e.Diagnostic)
			}
		}
		return causes
	}

	// Only these errors show that app must be complete, and is not a template.
	if slices.ContainsFunc(errs, lacksValue) {
		causes = findAbsentOptions(app, errs, references)
	}

	isExplained := len(causes) > 0
	hasOpenOption := slices.ContainsFunc(errs, func(e appError) bool { return !e.isDerived })
	for _, e := range errs {
		if hasOpenOption && e.isDerived && lacksValue(e) {
			continue
		}

		isConsequence := lacksValue(e) || e.isDerived && !isOwnConflict(e, errs)
		if !isExplained || !isConsequence {
			causes = append(causes, e.Diagnostic)
		}
	}
	return causes
}

// isValidatorEcho reports whether e is a validator's complaint about a value that has
// already been rejected.
func isValidatorEcho(e appError, all []appError) bool {
	const erroneousArgument = "(type _|_)"
	isCause := func(other appError) bool {
		return other.Path == e.Path && !strings.Contains(other.Message, erroneousArgument)
	}
	return strings.Contains(e.Message, erroneousArgument) && slices.ContainsFunc(all, isCause)
}

// lacksValue reports whether a misspelt or missing option can cause e.
func lacksValue(e appError) bool {
	isUndefined := e.isDerived && strings.Contains(e.Message, "undefined field")
	return isUndefined || isIncomplete(e.Diagnostic) || needsChoice.MatchString(e.Message)
}

// isOwnConflict reports whether e is a conflict with an override under documents, which
// does not follow from a rejected option.
func isOwnConflict(e appError, all []appError) bool {
	isSamePlace := func(other appError) bool { return !other.isDerived && mentionsPosition(other.Diagnostic, e.Pos) }
	return e.Code == "CUE002" && !strings.Contains(e.Path, "._") && !slices.ContainsFunc(all, isSamePlace)
}

var (
	incompleteMessage = regexp.MustCompile(`non-concrete value|required field missing|incomplete`)
	// needsChoice matches the library's errors about an option that another one depends on.
	needsChoice = regexp.MustCompile(`\bneeds? |no port is named`)
	// mismatchedKinds matches the end of a conflict between values of two kinds.
	mismatchedKinds = regexp.MustCompile(`^conflicting values .*\(mismatched types (\w+) and (\w+)\)$`)
)

func isIncomplete(d diag.Diagnostic) bool {
	return d.Code == "CUE003" || incompleteMessage.MatchString(d.Message)
}

// findAbsentOptions reports the misspelt options of app or, if it has none, the missing ones.
func findAbsentOptions(app vertex, errs []appError, references *referenceIndex) diag.List {
	var misspelt, missing diag.List
	walkOptions(app, func(o option, steps []vertex) {
		isUndefined := func(e appError) bool { return strings.HasSuffix(e.Message, undefinedField+o.name()) }
		if o.isUnknown() && !references.isRead(o) && (o.findNearest() != "" || slices.ContainsFunc(errs, isUndefined)) {
			hint := "remove the field"
			if near := o.findNearest(); near != "" {
				hint = suggestName(near)
			}
			misspelt = append(misspelt, diag.Diagnostic{
				Code:    notAllowed,
				Pos:     o.findUserPosition(),
				Path:    joinVertices(app.formatPath(), steps),
				Message: "field not allowed",
				Hint:    hint,
			})
		}

		pos := cmp.Or(o.parent.findUserPosition(), app.findUserPosition())
		if required := o.findUnmetRequirement(); required.IsValid() && pos.IsValid() {
			missing = append(missing, diag.Diagnostic{
				Code:    "CUE003",
				Pos:     pos,
				Path:    joinVertices(app.formatPath(), steps),
				Message: "field is required but not present",
				Notes:   []diag.Note{{Pos: required, Text: noteText("", required)}},
				Hint:    "add the field",
			})
		}
	})

	if len(misspelt) > 0 {
		return misspelt
	}
	return missing
}

// findUnmetRequirement returns where o is required, if it has no value. CUE forgets the
// requirement once the field is declared again, as in name: _.
func (o option) findUnmetRequirement() (required diag.Position) {
	for field := range o.declarations() {
		_, isComputed := field.Value.(*ast.Interpolation)
		switch {
		case field.Constraint == token.NOT:
			required = position(field.Pos())
		case isComputed, !isInLibrary(field) && !isPlaceholder(field):
			return diag.Position{}
		}
	}
	if !required.IsValid() || o.isMissing() {
		return required
	}

	if value := o.toValue(); value.Err() != nil || value.IsConcrete() {
		return diag.Position{}
	}
	return required
}

// isPlaceholder reports whether a field only brings its name into scope.
func isPlaceholder(field *ast.Field) bool {
	name, ok := field.Value.(*ast.Ident)
	return ok && len(field.Attrs) == 0 && (name.Name == "_" || name.Name == "string")
}

var kindNames = map[string]string{
	"bool": "true or false", "int": "an integer", "float": "a number", "number": "a number",
	"string": "a string", "list": "a list", "struct": "a struct",
}

// describeWrongValue moves an error about an option to the user's value, and words a
// conflict of kinds without the library's type.
func (l *loader) describeWrongValue(d *diag.Diagnostic, e located) {
	field, ok := e.findVertex(0)
	if !ok {
		return
	}

	isOption := field.isDeclaredByLibrary() || field.isItem() && involvesLibrary(*d)
	if !isOption {
		return
	}
	if strings.HasPrefix(d.Message, "incomplete value ") {
		d.Message = "incomplete value" // the rest is the library's type
		if rejected, pos := findRejectedDefault(field); pos.IsValid() {
			d.Message = "incomplete value: " + describeRejectedDefault(rejected)
			d.Hint = rejectedDefaultHint
			moveDiagnostic(d, pos)
		}
		return
	}

	given, ok := findGivenValue(field)
	if !ok {
		return
	}

	text := summarizeValue(given)
	if kinds := mismatchedKinds.FindStringSubmatch(d.Message); kinds != nil {
		want := kinds[1]
		if want == given.Kind().String() {
			want = kinds[2]
		}
		d.Message = fmt.Sprintf("must be %s, not %s", cmp.Or(kindNames[want], want), text)
		d.Hint = "give a value of type " + want
	} else if _, isAlternative := l.findRaise(e); !isAlternative {
		return
	} else if interpolation.MatchString(d.Message) { // the library's, as the given value has no error
		d.Message = interpolation.ReplaceAllString(d.Message, "") + ", not " + text
	}

	moveDiagnostic(d, findLiteralPosition(given))
}

// summarizeValue returns a short scalar as it is written, and otherwise the kind of v.
func summarizeValue(v cue.Value) string {
	if v.Kind()&scalarKinds != 0 {
		if literal := fmt.Sprint(v); len(literal) <= maxRejected && !strings.Contains(literal, "\n") {
			return literal
		}
	}
	return kindNames[v.Kind().String()]
}

// moveDiagnostic moves d to another line of the user's, and keeps its position as a note.
func moveDiagnostic(d *diag.Diagnostic, pos diag.Position) {
	isOnLine := func(other diag.Position) bool { return other.File == pos.File && other.Line == pos.Line }
	if !pos.IsValid() || foreign(pos.File) || isOnLine(d.Pos) {
		return
	}

	d.Notes = slices.DeleteFunc(d.Notes, func(n diag.Note) bool { return isOnLine(n.Pos) })
	d.Notes = append(d.Notes, diag.Note{Pos: d.Pos, Text: noteText(d.Message, d.Pos)})
	d.Pos = pos
}

// findGivenValue returns the concrete value that the user gives a field, if there is just one.
func findGivenValue(field vertex) (cue.Value, bool) {
	var given []cue.Value
	for conjunct := range field.userConjuncts() {
		if conjunct.IsConcrete() && conjunct.Kind() != cue.BottomKind {
			given = append(given, conjunct)
		}
	}
	if len(given) != 1 {
		return cue.Value{}, false
	}
	return given[0], true
}

// findLiteralPosition returns where a scalar is written, however it was passed on.
func findLiteralPosition(v cue.Value) diag.Position {
	if v.Kind()&scalarKinds == 0 {
		return diag.Position{}
	}
	if source := findScalarSource(v); source != nil {
		return position(source.Pos())
	}
	return diag.Position{}
}

// findNearestField returns the field of v that name is probably a misspelling of, or "".
func findNearestField(v vertex, name string) string {
	var names []string
	for child := range v.children() {
		if child.isRegular() && child.name() != name {
			names = append(names, child.name())
		}
	}

	// The library allows the names of resources by a pattern.
	if v.isDeclaredByLibrary() && (v.name() == "limits" || v.name() == "requests") {
		for _, resource := range []string{"cpu", "memory", "ephemeral-storage"} {
			if len(name) > 2 && strings.Contains(resource, name) { // mem, storage
				return resource
			}
			names = append(names, resource)
		}
	}
	slices.Sort(names)
	return spelling.Nearest(name, names)
}

// suggestSpelling replaces the hint of an error about a name that is close to a valid one.
func suggestSpelling(d *diag.Diagnostic, e located) {
	near := spelling.NearestInMessage(d.Message)
	if parent, ok := e.findVertex(1); ok && d.Code == notAllowed {
		near = findNearestField(parent, strings.Trim(e.path[len(e.path)-1], `"`))
	}
	if _, name, ok := strings.Cut(d.Message, undefinedField); ok {
		near = findNearestSelected(e, name)
	}
	if near != "" {
		d.Hint = suggestName(near)
	}
}

// blameUnknownParent moves an error about a field that is not allowed to the misspelt
// option around it. In an app that has another error, CUE rejects only the inner field.
func blameUnknownParent(d *diag.Diagnostic, e located) {
	field, hasField := e.findVertex(1)
	app, hasApp := e.findVertex(2)
	if d.Code != notAllowed || !hasField || !hasApp || !app.isApp() {
		return
	}

	o := option{field, app, app}
	isOnlyGiven := len(slices.Collect(o.declarations())) == 1 // and not declared by a team's definition
	if near := o.findNearest(); near != "" && o.isUnknown() && isOnlyGiven {
		d.Pos = o.findUserPosition()
		d.Path = jsonPath(e.path[:len(e.path)-1])
		d.Hint = suggestName(near)
	}
}
