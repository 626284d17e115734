package jsonnet

import (
	"slices"
	"sync"

	"github.com/google/go-jsonnet"
	"github.com/google/go-jsonnet/ast"
	"github.com/google/go-jsonnet/astgen"

	"github.com/writ-dev/writ/lang/jsonnet/internal/syntax"
	"github.com/writ-dev/writ/lang/jsonnet/internal/tracer"
)

// shortcuts are functions of std that go-jsonnet interprets character by character,
// done by others that it has in Go. Programs that look at names and images may spend
// more time in them than in all the rest. They are for the usual arguments; all
// others, and so every error, go the way that they always went.
const shortcuts = `{
  findSubstr(pat, str)::
    if std.type(pat) == 'string' && std.type(str) == 'string' && pat != '' then
      local n = std.length(pat);
      std.filter(function(i) std.substr(str, i, n) == pat, std.range(0, std.length(str) - n)),

  slice(indexable, index, end, step)::
    if std.type(indexable) == 'string' && step == null
       && std.type(index) == 'number' && index >= 0 && std.floor(index) == index
       && std.type(end) == 'number' && end >= index && end < 2147483648 && std.floor(end) == end then
      std.substr(indexable, index, end - index),
}`

// shorten puts the shortcuts into the standard library of this process: into the
// syntax tree that every evaluation takes it from.
var shorten = sync.OnceFunc(func() {
	node, err := jsonnet.SnippetToAST("<std>", shortcuts)
	if err != nil {
		return // a test notices
	}
	for _, f := range node.(*ast.DesugaredObject).Fields {
		short := f.Body.(*ast.Function)
		if long := interpreted(syntax.ReadString(f.Name)); long != nil && slices.EqualFunc(short.Parameters, long.Parameters, sameName) {
			body := short.Body.(*ast.Conditional)
			body.BranchFalse = long.Body
			long.Body = body
		}
	}
})

func sameName(a, b ast.Parameter) bool { return a.Name == b.Name }

// interpreted is a function of std that is written in Jsonnet.
func interpreted(name string) *ast.Function {
	for _, f := range astgen.StdAst.Fields {
		if body, ok := f.Body.(*ast.Function); ok && syntax.ReadString(f.Name) == name {
			return body
		}
	}
	return nil
}

// inStd reports whether std has a member.
func inStd(name string) bool {
	return tracer.IsBuiltin(name) || slices.ContainsFunc(astgen.StdAst.Fields, func(f ast.DesugaredObjectField) bool { return syntax.ReadString(f.Name) == name })
}
