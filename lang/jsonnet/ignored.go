package jsonnet

import (
	"fmt"
	"slices"
	"strings"

	"github.com/google/go-jsonnet/ast"
	"github.com/google/go-jsonnet/toolutils"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/jsonnet/internal/syntax"
)

// This file finds, in the syntax, the fields that the standard library and tests ignore.

// maxOptionDepth is the depth of the items of sidecars.NAME.container.livenessProbe.exec.command.
const maxOptionDepth = 8

// recordCalls follows the expressions that make v down to its documents, and so records
// the library calls on the way.
func (r *resolver) recordCalls(v lang.Value, candidates []thunk) {
	if len(candidates) == 0 || isDocument(v) {
		return
	}
	isFromLibrary := !slices.ContainsFunc(candidates, func(t thunk) bool { return own(*t.node.Loc()) })
	for _, f := range v.Fields {
		if !isFromLibrary || !isDocument(f.Value) {
			r.recordCalls(f.Value, r.followField(candidates, f.Name))
		}
	}
	if len(v.Items) > 0 {
		for i, found := range r.followItems(len(v.Items), candidates) {
			r.recordCalls(v.Items[i], found)
		}
	}
}

// isDocument excludes lists and Tanka's environments, which contain documents.
func isDocument(v lang.Value) bool {
	return v.Get("kind").Kind == lang.String && v.Get("apiVersion").Kind == lang.String && v.Get("items").Kind != lang.List && v.Get("kind").Text != "Environment"
}

// warnOfIgnoredOptions reports the options of library calls that have no effect on the result v.
func (e *evaluation) warnOfIgnoredOptions(v lang.Value) {
	if !e.usesLibrary {
		return
	}
	e.warnOfReplacedSettings()

	r := e.resolver
	r.recordCalls(v, r.result(e.node))
	seen := map[diag.Position]bool{}
	isNew := func(pos diag.Position) bool { // calls may share options
		wasSeen := seen[pos]
		seen[pos] = true
		return !wasSeen && pos.IsValid()
	}
	checker := newOptionChecker(r, e.entry)
	for _, call := range slices.Clone(*r.calls) {
		spec := r.follow(call.arguments.vars["spec"], 0)
		for _, f := range r.findHidden(spec, maxOptionDepth) {
			name, pos := syntax.ReadString(f.Name), syntax.Position(&f.LocRange)
			if isNew(pos) && !r.isSelectedIn(name, pos.File, call.node.Loc().FileName, e.entry) {
				e.reader.Warn(diag.Diagnostic{
					Code: lang.CodeDropped, Pos: pos, Message: fmt.Sprintf("the field %s is hidden, so writ.%s ignores it", name, call.function),
					Hint: "write one colon instead of two, or remove it",
				})
			}
		}
		for _, d := range checker.checkCall(call, spec) {
			if isNew(d.Pos) {
				e.reader.Warn(d)
			}
		}
	}
}

// isSelectedIn reports whether any of the files may read a field of this name.
func (r *resolver) isSelectedIn(name string, files ...string) bool {
	return slices.ContainsFunc(files, func(file string) bool {
		root, _, err := r.vm.ImportAST("", file)
		return err != nil || selectsField(root, name)
	})
}

// findHiddenExpectations returns a fault for each test whose expectations have a hidden
// field that nothing in them uses.
func (e *evaluation) findHiddenExpectations(tests lang.Value) (faults []lang.Fault) {
	r := e.resolver
	all := r.followField(r.result(e.node), lang.TestsField)
	for _, test := range tests.Fields {
		expect := r.followField(r.followField(all, test.Name), "expect")
		var problems diag.List
		for _, f := range r.findHidden(expect, lang.MaxDepth) {
			name, pos := syntax.ReadString(f.Name), syntax.Position(&f.LocRange)
			isUsed := slices.ContainsFunc(expect, func(t thunk) bool { return selectsField(t.node, name) }) || selectsField(f.object, name)
			if pos.File == e.entry && !isUsed {
				problems = append(problems, lang.DescribeIgnoredExpectation(pos, name, "hidden", "write one colon instead of two"))
			}
		}
		if _, ok := test.Value.Field("expect"); ok && problems != nil {
			faults = append(faults, lang.Fault{Path: lang.JoinField("", test.Name) + ".expect", Diagnostics: problems})
		}
	}
	return faults
}

func (r *resolver) followField(objects []thunk, name string) (values []thunk) {
	for _, f := range r.fields(objects, name) {
		values = append(values, r.follow(f.body, 0)...)
	}
	return values
}

// declaration is a field with a literal name, and the object literal that has it.
type declaration struct {
	*ast.DesugaredObjectField
	object *ast.DesugaredObject
}

// listDeclarations groups the fields of the user's object literals by name, the one that
// overrides the others first. isComplete means that values have no other fields.
func listDeclarations(values []thunk) (names []string, byName map[string][]declaration, isComplete bool) {
	byName, isComplete = map[string][]declaration{}, len(values) > 0
	for _, t := range values {
		object, ok := t.node.(*ast.DesugaredObject)
		if !ok || !own(*object.Loc()) {
			isComplete = false
			continue
		}
		for i := range object.Fields {
			name := syntax.ReadString(object.Fields[i].Name)
			if name == "" {
				isComplete = false
				continue
			}
			if byName[name] == nil {
				names = append(names, name)
			}
			byName[name] = append(byName[name], declaration{&object.Fields[i], object})
		}
	}
	return names, byName, isComplete
}

// findHidden returns the hidden fields in values, except for methods, names that start
// with an underscore, and fields that hide an inherited one to remove it.
func (r *resolver) findHidden(values []thunk, depth int) (found []declaration) {
	seen := map[ast.Node]bool{}
	var visit func(values []thunk, depth int)
	visit = func(values []thunk, depth int) {
		if depth == 0 || !slices.ContainsFunc(values, func(t thunk) bool { return !seen[t.node] }) {
			return
		}
		for _, t := range values {
			seen[t.node] = true
			items, _ := r.elements(t, 0)
			for _, item := range items {
				visit(r.follow(item, 0), depth-1)
			}
		}
		names, byName, isComplete := listDeclarations(values)
		for _, name := range names {
			all := byName[name]
			first := all[len(all)-1]
			_, isMethod := first.Body.(*ast.Function)
			_, isNull := first.Body.(*ast.LiteralNull)
			switch {
			case !slices.ContainsFunc(all, func(d declaration) bool { return d.Hide == ast.ObjectFieldHidden }):
				visit(r.followField(values, name), depth-1)
			case isMethod, isNull, !isComplete, strings.HasPrefix(name, "_"):
			case slices.ContainsFunc(all, func(d declaration) bool { return d.Hide == ast.ObjectFieldVisible }):
			case first.Hide == ast.ObjectFieldHidden:
				found = append(found, first)
			}
		}
	}
	visit(values, depth)
	return found
}

// selectsField reports whether an expression reads a field of this name from any object.
func selectsField(node ast.Node, name string) bool {
	switch n := node.(type) {
	case *ast.Index:
		if syntax.ReadString(n.Index) == name {
			return true
		}
	case *ast.SuperIndex:
		return syntax.ReadString(n.Index) == name
	case *ast.DesugaredObject:
		if slices.ContainsFunc(n.Asserts, func(assert ast.Node) bool { return selectsField(assert, name) }) {
			return true
		}
	}
	return slices.ContainsFunc(toolutils.Children(node), func(child ast.Node) bool { return selectsField(child, name) })
}

// sketch returns the literals, objects and lists in values, as far as all their members are
// written out. Everything else is a null without text.
func (r *resolver) sketch(values []thunk, depth int) (v lang.Value) {
	if depth == 0 || len(values) == 0 {
		return v
	}
	if len(values) == 1 {
		switch n := values[0].node.(type) {
		case *ast.LiteralString:
			return lang.Value{Kind: lang.String, Text: n.Value}
		case *ast.LiteralNumber:
			return lang.Value{Kind: lang.Number, Text: n.OriginalString}
		case *ast.LiteralBoolean:
			return lang.Value{Kind: lang.Bool, Text: fmt.Sprint(n.Value)}
		case *ast.LiteralNull:
			return lang.Value{Kind: lang.Null, Text: "null"}
		}
	}
	if items, _ := r.elements(values[0], 0); items != nil {
		v.Kind = lang.List
		for _, item := range items {
			v.Items = append(v.Items, r.sketch(r.follow(item, 0), depth-1))
		}
		return v
	}
	names, byName, isComplete := listDeclarations(values)
	if !isComplete {
		return v
	}
	v.Kind = lang.Object
	for _, name := range names {
		if d := byName[name][0]; d.Hide != ast.ObjectFieldHidden {
			v.Fields = append(v.Fields, lang.Field{Name: name, Pos: syntax.Position(&d.LocRange), Value: r.sketch(r.followField(values, name), depth-1)})
		}
	}
	return v
}
