package jsonnet

import (
	"maps"
	"slices"
	"strconv"

	"github.com/google/go-jsonnet"
	"github.com/google/go-jsonnet/ast"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/jsonnet/internal/syntax"
)

// bound is the inputs that a program has, which are its external variables.
type bound struct {
	text map[string]string
	// code is the trees of those that are expressions.
	code map[string]ast.Node
	// arguments names those that are also parameters of the program.
	arguments []string
	// declared names all parameters and external variables, given or not.
	declared []string
}

// bind gives a program its arguments. Parameters is those of the function that
// the program is, if it is one.
func (s *surveyor) bind(parameters []ast.Parameter, code codeInputs, program lang.Program) (bound, error) {
	inputs, have := program.Given(), bound{text: map[string]string{}, code: map[string]ast.Node{}}
	known := maps.Clone(s.external)
	arguments := map[string]bool{}
	var problems diag.List
	for _, p := range parameters {
		name := string(p.Name)
		known[name], arguments[name] = syntax.Position(&p.LocRange), true
		if _, ok := inputs[name]; !ok && p.DefaultArg == nil {
			problems = append(problems, diag.Diagnostic{
				Code: "LANG005", Pos: known[name],
				Message: "the program needs the input " + strconv.Quote(name),
				Hint:    "set it with --input " + name + "=VALUE",
			})
		}
	}
	for _, name := range slices.Sorted(maps.Keys(inputs)) {
		_, must := program.Inputs[name]
		_, external := s.external[name]
		if !arguments[name] && !external && !s.any {
			if must {
				problems = append(problems, lang.UnknownInput(name, known, "make the program a function with a parameter "+name))
			}
			continue
		}
		have.text[name] = inputs[name]
		if slices.Contains(program.Settings.Code, name) {
			have.code[name] = code.nodes[name]
		}
		problems = append(problems, code.problems[name]...)
		if arguments[name] {
			have.arguments = append(have.arguments, name)
		}
	}

	have.declared = slices.Sorted(maps.Keys(known))
	return have, problems.Err()
}

// codeInputs are the inputs that are expressions, by name.
type codeInputs struct {
	nodes    map[string]ast.Node
	problems map[string]diag.List
}

func (c codeInputs) hasProblems() bool {
	for _, problems := range c.problems {
		if len(problems) > 0 {
			return true
		}
	}
	return false
}

// parseCodeInputs also surveys the expressions, which may import files and read other inputs.
func (s *surveyor) parseCodeInputs(program lang.Program) codeInputs {
	inputs := program.Given()
	code := codeInputs{nodes: map[string]ast.Node{}, problems: map[string]diag.List{}}

	for _, name := range program.Settings.Code {
		text, ok := inputs[name]
		if !ok {
			continue
		}
		if line := tooDeep([]byte(text)); line > 0 {
			code.problems[name] = expressionError(name, diag.Errorf(diag.Position{}, "JSONNET008", "brackets or operators nest deeper than %d", maxNesting))
			continue
		}
		node, err := jsonnet.SnippetToAST("<input "+name+">", text)
		if err != nil {
			code.problems[name] = expressionError(name, diagnose("", err))
			continue
		}
		f := said(node)
		code.problems[name] = expressionError(name, f.inexact)
		f.inexact = nil
		for i := range f.rounded {
			f.rounded[i].input = name
		}
		s.take(f)
		code.nodes[name] = node
	}
	return code
}

// expressionError says of which input problems are: it has no file.
func expressionError(name string, problems diag.List) diag.List {
	for i := range problems {
		problems[i].Pos = diag.Position{}
		problems[i].Message = "input " + name + ": " + problems[i].Message
	}
	return problems
}
