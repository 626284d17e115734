package engine

import (
	"fmt"
	"math/rand/v2"
	"strings"

	"github.com/google/go-jsonnet/ast"
)

// generator writes random programs from templates. In a template, @N, @S, @B, @A and @O
// stand for a number, a string, a boolean, an array of numbers and an object, and @X for
// any of them. In objects, a and b are numbers, s is a string and o is an object.
type generator struct {
	*rand.Rand
	traces int
}

var leaves = map[byte][]string{
	'N': {"0", "1", "2", "3", "-1", "0.1", "2.5", "7", "1e3", "n", "m"},
	'S': {"''", "'a'", "'b'", "'a,b'", "'é😀a'", `'q"\n'`, "' A\\t'", "'12'", "s", "long"},
	'B': {"true", "false"},
	'A': {"[]", "[1]", "[2, 1, 2]", "xs"},
	'O': {"{a: 1, b: 2, s: 'x', o: {}}", "{a:: 3, b: self.a, s: '', o:: base}", "base"},
}

var templates = map[byte][]string{
	'N': {
		"@N + @N", "@N - @N", "@N * @N", "@N / 4", "@N % 3", "-@N", "@N & 6", "std.abs(@N) << 2", "std.length(@A)", "std.length(@S)", "std.length(@O)",
		"@O.a", "@O.b", "@O['b']", "(@A + [@N])[0]", "std.foldl(function(n, m) @N, @A, @N)", "std.max(@N, @N)", "std.sum(@A)", "std.get(@O, 'a', @N)",
		"local f(n, m=@N) = @N; f(@N) + f(m=@N, n=@N)", "local f(i, n) = if i == 0 then n else f(i - 1, @N); f(3, @N)",
		"local f(i) = if i == 0 then @N else 1 + f(i - 1) tailstrict; f(4)",
	},
	'S': {
		"@S + @S", "@S + @X", "@X + @S", "'%s-%3s' % [@X, @S]", "'%(a)d %(s)s' % @O", "'%.2f|%04d' % [@N, @N]", "std.toString(@X)", "@O.s", "@S[1:]", "@S[:@N]",
		"std.join(@S, [@S, null, @S])", "std.manifestJsonEx(@X, ' ')", "std.manifestYamlDoc(@X, @B, @B)", "std.asciiUpper(@S)", "std.strReplace(@S, 'a', @S)",
		"std.split(@S, ',')[0]", "std.type(@X)", "std.stripChars(@S, @S)",
	},
	'B': {
		"@N < @N", "@S <= @S", "@A > @A", "@X == @X", "@O != @O", "@B && @B", "@B || @B", "!@B", "@S in @O", "std.objectHas(@O, @S)", "std.isString(@X)",
		"std.member(@A, @N)", "std.startsWith(@S, @S)",
	},
	'A': {
		"[@N, @N]", "@A + @A", "[@N for n in @A]", "[@N for n in @A if @B for m in @A]", "std.map(function(n) @N, @A)", "std.filter(function(n) @B, @A)",
		"std.sort(@A)", "std.sort(@A, function(m) @N)", "@A[1:]", "std.makeArray(2, function(n) @N)", "std.reverse(@A)", "std.set(@A)",
		"[std.length(s) for s in std.objectFieldsAll(@O)]",
	},
	'O': {
		"@O + @O", "@O {a: @N}", "@O {a+: @N, s+:: @S}", "@O {b: super.a + self.a, o+: {b: $.a}}", "@O {a::: @N, h:: error 'hidden'}",
		"@O {local n = @N + self.a, local m = @N, b: n + m, s: '' + n}", "@O {assert self.a != 7 || @B : @S}", "@O {[if @B then 'b']: @N, c: 'c' in super}",
		"@O {[s]: @N for s in ['a', 'b'] if @B}", "@O {local m = self.a, [s]+: m for s in ['b']}", "{a: @N, b:: @N, s: @S, o: @O}",
		"@O + std.objectRemoveKey(@O, 'a')", "std.mergePatch(@O, {o: null, b: @N})", "base + std.prune(@O)",
	},
}

// wrappers suit every type; @T is the same type again.
var wrappers = []string{
	"if @B then @T else @T", "local n = @N; @T", "local s = @S, base = @O; @T", "local unused = error 'unused'; @T", "(function(xs) @T)(@A)",
	"assert @B || @B; @T", "{v: @T}.v", "[@T][0]", "std.trace(@!, @T)", "std.trace(@!, @T)", "std.trace(@!, @T)",
}

func (g *generator) pick(from []string) string { return from[g.IntN(len(from))] }

func (g *generator) generateProgram() string {
	return "local n = 1, m = 2, s = 's', xs = [3], base = {a: 4, b: self.a, s: 'é', o: {}}, long = std.repeat('lóng', 30);\n" + g.expand("[@X, @O]", 'X', 4)
}

func (g *generator) generate(kind byte, depth int) string {
	if kind == 'X' || g.IntN(200) == 0 {
		kind = "NSBAO"[g.IntN(5)]
	}
	switch roll := g.IntN(10); {
	case depth == 0 || roll == 0:
		return "(" + g.pick(leaves[kind]) + ")"
	case roll < 4:
		return "(" + g.expand(g.pick(wrappers), kind, depth-1) + ")"
	}
	return "(" + g.expand(g.pick(templates[kind]), kind, depth-1) + ")"
}

func (g *generator) expand(template string, kind byte, depth int) string {
	parts := strings.Split(template, "@")
	for i, part := range parts[1:] {
		switch part[0] {
		case '!':
			g.traces++
			parts[i+1] = fmt.Sprintf("\n't%d'", g.traces) + part[1:]
		case 'T':
			parts[i+1] = g.generate(kind, depth) + part[1:]
		default:
			parts[i+1] = g.generate(part[0], depth) + part[1:]
		}
	}
	return strings.Join(parts, "")
}

// stdArguments are groups of similar values. d delays a value, and traces it.
var stdArguments = [][]string{
	{"0", "1", "2", "3", "-1", "-2", "0.5", "65", "-0", "12.75", "null"},
	{"''", "'a'", "'ab'", "'a,b,,a'", "'aaa'", "'é😀aÉ'", "' a\\n'", "'-12'", "'17'", "'YWI='", `'{"a": [1, null]}'`, "'a: [1]\\n---\\nb'", "'stringVar'", "','"},
	{"'%s'", "'%d %5s'", "'%(a)s %(b)-4s|'", "'%05d%%'", "'%.1f'", "'%x %s'", "'%'", "'%*d'", "'%(a'"},
	{"true", "false"},
	{"[]", "[d(1)]", "[d(3), d(1), d(2), d(1)]", "[d('b'), d('a')]", "[d([d(2)]), d([d(1)])]", "[d(true), d(false)]", "[d('a'), d({b: d(1)})]", "[null, d('é')]"},
	{"{}", "{a: d(1), b: d('x\\n')}", "{a:: d(1), b: d([d({}), []])}", "{a: d({b: d(null), c: d([])})} + {assert d(true)}", "{sections: {s: {k: d(1)}}}"},
	{"function(x) d(x)", "function(x) [x, x]", "function(x) d(x == 1)", "function(x, y) d(x + y)", "function(x, y=1) 1", "std.toString"},
}

// generateStdCall passes the last few arguments by name, or omits them.
func (g *generator) generateStdCall(name string, parameters []ast.Parameter) string {
	var arguments []string
	positional := max(g.IntN(3*len(parameters)+1), g.IntN(len(parameters)+1))
	group := stdArguments[g.IntN(len(stdArguments))]
	for i, p := range parameters {
		if g.IntN(2) == 0 {
			group = stdArguments[g.IntN(len(stdArguments))]
		}
		argument := "d(" + g.pick(group) + ")"
		switch {
		case p.DefaultArg != nil && g.IntN(2) == 0:
			positional = 0
		case i < positional:
			arguments = append(arguments, argument)
		default:
			arguments = append(arguments, string(p.Name)+"="+argument)
		}
	}
	// The depth varies, so that each argument is sometimes the deepest.
	call := strings.Split("std."+name+"("+strings.Join(arguments, ", ")+")", "d(")
	for i := range call[:len(call)-1] {
		if strings.HasSuffix(call[i], "std."+strings.TrimSuffix(name, "d")) {
			call[i] += "d(" // the end of the function's name
		} else {
			call[i] += fmt.Sprintf("d(%d, %d, ", i, g.IntN(2)*g.IntN(40))
		}
	}
	return "local d(id, n, x) = if n == 0 then std.trace('' + id, x) else d(id, n - 1, x);\n" + strings.Join(call, "")
}
