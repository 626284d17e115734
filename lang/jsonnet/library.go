package jsonnet

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/google/go-jsonnet"
	"github.com/google/go-jsonnet/ast"

	"github.com/writ-dev/writ/internal/spelling"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/jsonnet/internal/syntax"
)

// libraryCall is a call of a function of the standard library in the user's files.
type libraryCall struct {
	function   string
	node       *ast.Apply
	arguments  *env
	parameters []ast.Parameter
}

// recordCall notes a call for blameArgument and warnOfIgnoredOptions, if it is a libraryCall.
func (r *resolver) recordCall(n *ast.Apply, f *ast.Function, arguments *env) {
	index, ok := n.Target.(*ast.Index)
	if ok && r.calls != nil && own(*n.Loc()) && f.Body.Loc() != nil && lang.IsLibrary(syntax.Position(f.Body.Loc()).File) {
		*r.calls = append(*r.calls, libraryCall{syntax.ReadString(index.Index), n, arguments, f.Parameters})
	}
}

var (
	// The library's messages start with what is wrong: "app web.ports.http.port: ".
	constructorError = regexp.MustCompile(`^([a-zA-Z]+) ([^\s:][^:]*): (.*)`)
	environmentError = regexp.MustCompile(`^(of|all|environment)((?:\.[^:]+)?): `)
	unknownOverride  = regexp.MustCompile(`: (\S+) overrides no document`)
	unknownField     = regexp.MustCompile(`^has no field ([^;,]+)`)
)

// blameArgument moves an error of the standard library to the argument that it rejects.
func (e *evaluation) blameArgument(d *diag.Diagnostic, err error) {
	if !isRaisedByLibrary(err) {
		e.suggestParameter(d)
		return
	}
	suggestSpelling(d)

	r := newResolver(e.vm)
	r.calls = new([]libraryCall)
	r.way(e.node, printed(err))
	onWay := len(*r.calls)
	r.followAll(thunk{node: e.node}, map[ast.Node]bool{})
	var best diag.Position
	bestRank := -1
	for i, call := range *r.calls {
		pos, isNamed := r.locateArgument(call, d.Message)
		at := syntax.Position(call.node.Loc())
		isTraced := at == d.Pos || slices.ContainsFunc(d.Notes, func(n diag.Note) bool { return n.Pos == at })
		rank := 0
		for _, evidence := range []bool{isNamed, isTraced, i < onWay} {
			if rank *= 2; evidence {
				rank++
			}
		}
		if pos.IsValid() && rank > 0 && rank > bestRank {
			best, bestRank = pos, rank
		}
	}
	if m := unknownOverride.FindStringSubmatch(d.Message); m != nil { // it is added to the result
		best = diag.Position{}
		fields := r.way(e.node, append(printed(err), lang.Element{Name: m[1], Index: -1}))
		if added := fields[len(fields)-1]; len(added) > 0 && own(added[0]) {
			best = syntax.Position(&added[0])
		}
	}
	if !best.IsValid() || best == d.Pos {
		return
	}
	if d.Pos.Line > 0 && (d.Pos.File != best.File || d.Pos.Line != best.Line) {
		d.Notes = append([]diag.Note{{Pos: d.Pos, Text: "used here"}}, d.Notes...)
	}
	d.Pos = best
	d.Notes = slices.DeleteFunc(d.Notes, func(n diag.Note) bool { return lang.IsLibrary(n.Pos.File) })
}

// suggestParameter names the nearest parameter if d is about a misspelt argument of a library call.
func (e *evaluation) suggestParameter(d *diag.Diagnostic) {
	misspelt, ok := strings.CutPrefix(d.Message, "function has no parameter ")
	if !ok {
		return
	}

	r := newResolver(e.vm)
	r.calls = new([]libraryCall)
	r.followAll(thunk{node: e.node}, map[ast.Node]bool{})
	i := slices.IndexFunc(*r.calls, func(call libraryCall) bool { return syntax.Position(call.node.Loc()) == d.Pos })
	if i < 0 {
		return
	}

	var names []string
	for _, parameter := range (*r.calls)[i].parameters {
		names = append(names, string(parameter.Name))
	}
	if near := spelling.Nearest(misspelt, names); near != "" {
		d.Hint = fmt.Sprintf("did you mean %q?", near)
	}
}

// suggestSpelling names the nearest valid name. It replaces the library's own guess,
// which only compares sets of letters.
func suggestSpelling(d *diag.Diagnostic) {
	near := spelling.NearestInMessage(d.Message)
	if near == "" {
		return
	}

	if message, _, hasGuess := strings.Cut(d.Message, "; did you mean "); hasGuess {
		d.Message = fmt.Sprintf("%s; did you mean %s?", message, near)
	} else {
		d.Hint = fmt.Sprintf("did you mean %q?", near)
	}
}

func isRaisedByLibrary(err error) bool {
	runtime, _ := errors.AsType[jsonnet.RuntimeError](err)
	for _, frame := range slices.Backward(runtime.StackTrace) {
		if p := syntax.Position(&frame.Loc); p.IsValid() {
			return lang.IsLibrary(p.File)
		}
	}
	return false
}

// followAll follows the locals, fields and items that the user's program is made of.
func (r *resolver) followAll(t thunk, seen map[ast.Node]bool) {
	if t.node == nil || seen[t.node] || r.steps >= maxSteps {
		return
	}
	seen[t.node] = true
	if local, ok := t.node.(*ast.Local); ok {
		scope := bindLocals(local.Binds, t.env)
		for _, b := range local.Binds {
			r.followAll(scope.vars[b.Variable], seen)
		}
		r.followAll(thunk{local.Body, scope}, seen)
		return
	}
	for _, c := range r.follow(t, 0) {
		if c.node.Loc() == nil || lang.IsLibrary(syntax.Position(c.node.Loc()).File) {
			continue
		}
		switch n := c.node.(type) {
		case *ast.Function:
			r.followAll(thunk{n.Body, arguments(n, c.env, ast.Arguments{}, nil)}, seen)
		case *ast.DesugaredObject:
			scope := r.objectEnv(c, n)
			for _, b := range n.Locals {
				r.followAll(scope.vars[b.Variable], seen)
			}
			for _, f := range n.Fields {
				r.followAll(thunk{f.Body, scope}, seen)
			}
		default:
			items, _ := r.elements(c, 0)
			for _, item := range items {
				r.followAll(item, seen)
			}
		}
	}
}

// locateArgument returns where a call has the value that a message is about. isNamed
// means that the message has the call's name argument.
func (r *resolver) locateArgument(call libraryCall, message string) (pos diag.Position, isNamed bool) {
	name := call.arguments.vars["name"]
	if m := environmentError.FindStringSubmatch(message); m != nil && call.function == "environment" {
		if m[1] == "environment" {
			return r.locatePath(name, ""), true
		}
		return r.locatePath(call.arguments.vars[ast.Identifier(m[1])], m[2]), true
	}
	m := constructorError.FindStringSubmatch(message)
	if m == nil || m[1] != call.function {
		return pos, false
	}
	_, path, hasPath := strings.Cut(m[2], ".")
	if hasPath {
		path = "." + path
	}
	if text, ok := r.text(name); ok {
		if path, isNamed = strings.CutPrefix(m[2], text); !isNamed || path != "" && path[0] != '.' {
			return pos, false
		}
	}
	if field := unknownField.FindStringSubmatch(m[3]); field != nil {
		path += "." + field[1]
	}
	if path == ".name" && !strings.HasPrefix(m[3], "has no field") {
		return r.locatePath(name, ""), isNamed
	}
	if rest, ok := strings.CutPrefix(path, ".keys"); ok {
		return r.locatePath(call.arguments.vars["keys"], rest), isNamed
	}
	if path == "" { // the message may start with a field: "autoscale excludes replicas"
		word, _, _ := strings.Cut(m[3], " ")
		path = "." + word
	}

	spec := call.arguments.vars["spec"]
	return cmp.Or(r.locateSetting(spec, path, m[3]), r.locatePath(spec, path)), isNamed
}

// locatePath returns the position of the innermost part of a path that is found in t.
// The library does not quote names, so a name may contain dots.
func (r *resolver) locatePath(t thunk, path string) (pos diag.Position) {
	inside := r.follow(t, 0)
	if t.node != nil && t.node.Loc() != nil && own(*t.node.Loc()) {
		pos = syntax.Position(t.node.Loc())
	}
	for path != "" && len(inside) > 0 {
		var found []field
		found, path = r.descend(inside, path)
		inside = nil
		for _, f := range slices.Backward(found) {
			if own(f.loc) {
				pos = syntax.Position(&f.loc)
			}
			inside = append(r.follow(f.body, 0), inside...)
		}
	}
	return pos
}

// descend finds the first step of a path in values, and returns the rest of the path.
func (r *resolver) descend(values []thunk, path string) (found []field, rest string) {
	if number, rest, ok := strings.Cut(path[1:], "]"); ok && path[0] == '[' {
		i, err := strconv.Atoi(number)
		for _, list := range values {
			if items, every := r.elements(list, 0); err == nil && !every && 0 <= i && i < len(items) && items[i].node.Loc() != nil {
				found = append(found, field{*items[i].node.Loc(), items[i]})
			}
		}
		return found, rest
	}
	for end := 2; end <= len(path); end++ {
		if end == len(path) || path[end] == '.' || path[end] == '[' {
			if found = r.fields(values, path[1:end]); len(found) > 0 {
				return found, path[end:]
			}
		}
	}
	return nil, ""
}
